//! Tests of the dashboard in a real browser. `make browser` installs Chromium if needed and runs them.

#[allow(dead_code, reason = "shared with tests/integration, which uses more of it")]
#[path = "integration/command.rs"]
mod command;
#[path = "browser/driver.rs"]
mod driver;
#[allow(dead_code, reason = "shared with tests/integration, which uses more of it")]
#[path = "integration/http.rs"]
mod http;
#[path = "browser/pages.rs"]
mod in_a_browser;
#[allow(dead_code, reason = "shared with tests/integration, which uses more of it")]
#[path = "integration/scene.rs"]
mod scene;
