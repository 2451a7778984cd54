//! What the pages of the dashboard do in a browser.

use std::path::Path;

use base64::Engine as _;
use serde_json::{Value, json};

use crate::driver::Browser;
use crate::scene::Scene;

const TAB: char = '\u{e004}';
const ENTER: char = '\u{e007}';
/// Whether the page shows that it is updated live.
const LIVE: &str = "document.getElementById('live').textContent === 'live'";

/// A browser that shows a page with live updates.
fn at(address: &str) -> Browser {
    let browser = Browser::start();
    browser.go(address);
    browser.until(LIVE);
    browser
}

#[test]
fn each_page_loads_with_its_style_and_script_and_nothing_is_said_on_the_console() {
    let scene = Scene::new();
    let dashboard = scene.dashboard(&[]);
    let browser = at(&dashboard.address);
    browser.until("document.querySelector('time.age').textContent.endsWith('ago')");
    browser.go(&format!("{}sets/shop/redis", dashboard.address));
    browser.until(LIVE);
    assert_eq!(browser.value("document.title"), "redis in shop - guardian");
    assert_eq!(browser.value("getComputedStyle(document.querySelector('table')).borderRadius"), "8px", "the style is in force");
    let loaded = browser.value("performance.getEntriesByType('resource').map((entry) => entry.name)");
    let own = |entry: &Value| entry.as_str().is_some_and(|address| address.starts_with(&dashboard.address));
    assert!(loaded.as_array().expect("a list").iter().all(own), "{loaded}");
    assert_eq!(browser.console(), Vec::<String>::new());
    // Checks that this test would notice a violation.
    browser.value("document.body.insertAdjacentHTML('beforeend', '<p style=\"color: red\">')");
    assert!(browser.console().iter().any(|line| line.contains("Content Security Policy")));
}

#[test]
fn what_changes_is_seen_without_a_reload_and_the_focus_stays() {
    let scene = Scene::new();
    let dashboard = scene.dashboard(&[]);
    let browser = at(&dashboard.address);
    browser.value("(window.mark = 1, document.querySelector('#sets a[href$=\"/etcd\"]').focus())");
    let record = scene.record(0.0, "etcd-1", ["LivenessFailed", "rejoin", "Failed"], 1, "<img src=x onerror=alert(1)>");
    scene.ledger("etcd", &json!({}), &json!({}), &[record]);
    browser.until("document.querySelector('#sets').textContent.includes('LivenessFailed')&&document.querySelector('#sets').textContent.includes('etcd-1')");
    assert_eq!(browser.value("[window.mark, document.activeElement.textContent]"), json!([1, "etcd"]));
    browser.press(ENTER, 1);
    browser.until("document.title.startsWith('etcd in shop')");
    browser.until(LIVE);
    assert_eq!(
        browser.value("[document.images.length, document.querySelector('#history td.message').textContent]"),
        json!([0, "<img src=x onerror=alert(1)>"])
    );
    scene.api.world(|world| {
        let key = guardian_testing::sim::Resource::new("apps/v1", "statefulsets").named("shop", "etcd");
        world.delete(&key).map(drop).expect("the set");
    });
    browser.until("document.querySelector('#head').textContent.includes('There is no StatefulSet etcd')");
    assert_eq!(browser.console(), Vec::<String>::new());
}

#[test]
fn the_keyboard_reaches_everything_and_the_focus_can_be_seen() {
    let scene = Scene::new();
    let dashboard = scene.dashboard(&[]);
    let browser = at(&dashboard.address);
    let focused = "document.activeElement.textContent";
    let seen = "getComputedStyle(document.activeElement).outlineStyle !== 'none'";
    browser.press(TAB, 1);
    assert_eq!(browser.value(&format!("[{focused}, {seen}]")), json!(["Skip to the content", true]));
    assert_eq!(browser.value("document.activeElement.getBoundingClientRect().top >= 0"), true, "it is on the page then");
    browser.press(ENTER, 1);
    assert_eq!(browser.value("document.activeElement.id"), "main");
    let mut reached = Vec::new();
    for _ in 0..8 {
        browser.press(TAB, 1);
        assert_eq!(browser.value(seen), true);
        reached.push(browser.value(focused).as_str().unwrap_or_default().to_owned());
    }
    // The links of the problems come before those of the table.
    assert_eq!(reached, ["redis", "search", "etcd", "kafka", "mail", "orders-postgres", "redis", "search"]);
    let nameless = "[...document.querySelectorAll('svg')].filter((svg) => !svg.closest('[aria-hidden=true]') && !svg.closest('[aria-label]')).length";
    browser.go(&format!("{}sets/shop/redis", dashboard.address));
    assert_eq!(browser.value(nameless), 0, "each drawing has a text in its place, or is none");
    let bare = "[...document.querySelectorAll('table')].filter((t) => !t.querySelector('thead th[scope=col]') || !(t.ariaLabel || t.getAttribute('aria-labelledby'))).length";
    assert_eq!(browser.value(bare), 0, "each table has headings and a name");
}

/// The smallest contrast ratio (WCAG 2) between a visible text and its background.
const CONTRAST: &str = "(() => { \
    const channel = (v) => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4; \
    const light = ([r, g, b]) => 0.2126 * channel(r) + 0.7152 * channel(g) + 0.0722 * channel(b); \
    const parts = (color) => color.match(/[\\d.]+/g).map(Number); \
    const behind = (e) => { for (; e; e = e.parentElement) { const c = parts(getComputedStyle(e).backgroundColor); if (c.length === 3 || c[3] === 1) return c; } return [255, 255, 255]; }; \
    const told = []; \
    for (const e of document.querySelectorAll('body *')) { \
      if (!e.checkVisibility() || e.closest('svg') || ![...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim())) continue; \
      const [a, b] = [light(parts(getComputedStyle(e).color)), light(behind(e))]; \
      told.push([(Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05), e.tagName + '.' + e.className + ' ' + e.textContent.slice(0, 30)]); \
    } \
    return told.sort((a, b) => a[0] - b[0])[0]; })()";

#[test]
fn it_is_readable_in_the_light_and_in_the_dark() {
    let scene = Scene::new();
    let dashboard = scene.dashboard(&[]);
    let browser = at(&dashboard.address);
    let background = "getComputedStyle(document.body).backgroundColor";
    let mut backgrounds = Vec::new();
    for scheme in ["light", "dark"] {
        browser.tools("Emulation.setEmulatedMedia", &json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}));
        for page in ["", "sets/shop/redis", "sets/shop/orders-postgres"] {
            browser.go(&format!("{}{page}", dashboard.address));
            let least = browser.value(CONTRAST);
            assert!(least[0].as_f64().is_some_and(|ratio| ratio >= 4.5), "{scheme}, {page}: {least}");
        }
        backgrounds.push(browser.value(background));
    }
    assert_ne!(backgrounds[0], backgrounds[1]);
}

#[test]
fn at_400_pixels_nothing_has_to_be_scrolled_sideways() {
    let scene = Scene::new();
    let long = "a-message-without-any-blank-".repeat(20);
    scene.ledger("mail", &json!({}), &json!({}), &[scene.record(1.0, "mail-0", ["Crash", "rejoin", "Failed"], 1, &long)]);
    let dashboard = scene.dashboard(&[]);
    let browser = Browser::start();
    for width in [400, 700, 1280] {
        let size = json!({"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false});
        browser.tools("Emulation.setDeviceMetricsOverride", &size);
        for page in ["", "sets/shop/redis", "sets/shop/mail", "sets/shop/none"] {
            browser.go(&format!("{}{page}", dashboard.address));
            let wide = "[...document.querySelectorAll('body *')].filter((e) => e.getBoundingClientRect().right > innerWidth + 1 && !e.closest('svg')).map((e) => e.outerHTML.slice(0, 80))";
            assert_eq!(
                browser.value(&format!("[document.documentElement.scrollWidth, {wide}]")),
                json!([width, []]),
                "{width}, {page}"
            );
        }
    }
}

#[test]
fn at_1300_pixels_a_database_that_is_down_says_so_and_what_is_in_progress_has_room() {
    let scene = Scene::new();
    scene.night(false);
    let dashboard = scene.dashboard(&[]);
    let browser = at(&dashboard.address);
    let size = json!({"width": 1300, "height": 900, "deviceScaleFactor": 1, "mobile": false});
    browser.tools("Emulation.setDeviceMetricsOverride", &size);
    let row = |set: &str| format!("document.querySelector('#sets a[href$=\"/{set}\"]').closest('tr')");
    browser.until(&format!("{}.textContent.includes('Down')", row("galera")));
    assert_eq!(browser.value(&format!("{}.textContent.includes('Down')", row("etcd"))), false);
    let width = browser.value(&format!("{}.lastElementChild.getBoundingClientRect().width", row("galera")));
    assert!(width.as_f64().is_some_and(|pixels| pixels >= 180.0), "the column has {width} pixels");
    assert_eq!(browser.value("document.documentElement.scrollWidth <= innerWidth"), true);
}

/// What somebody sees on a telephone at night.
#[test]
fn the_page_of_a_cluster_that_waits_says_first_for_whom_and_has_the_command_that_helps() {
    let scene = Scene::new();
    scene.night(false);
    let dashboard = scene.dashboard(&[]);
    let browser = Browser::start();
    let size = json!({"width": 400, "height": 700, "deviceScaleFactor": 1, "mobile": false});
    browser.tools("Emulation.setDeviceMetricsOverride", &size);
    for scheme in ["dark", "light"] {
        browser.tools("Emulation.setEmulatedMedia", &json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}));
        browser.go(&format!("{}sets/shop/galera", dashboard.address));
        browser.until(LIVE);
        let least = browser.value(CONTRAST);
        assert!(least[0].as_f64().is_some_and(|ratio| ratio >= 4.5), "{scheme}: {least}");
        assert_eq!(browser.value("document.documentElement.scrollWidth"), 400);
    }
    assert_eq!(
        browser.value("document.querySelector('main p:not(.sub)').textContent"),
        "the whole cluster restarts, and waits for galera-1, which may have the newest data"
    );
    assert_eq!(browser.value("document.querySelector('.then').getBoundingClientRect().bottom < innerHeight"), true);
    let pods = browser.value("[...document.querySelectorAll('#pods td:last-child')].map((cell) => cell.textContent)");
    let history = "8bcf4a34-aedd-11e5-9b58-5b4d2b3e4f60";
    let says = |number: u32| format!("says {history} {number}");
    assert_eq!(pods, json!([says(4_711), "awaited: is on a node that does not respond", says(4_702)]));
    // The link to the first page, and then the command.
    browser.press(TAB, 3);
    assert_eq!(browser.value("document.activeElement.ariaLabel"), "Copy guardian start -n shop galera --without galera-1");
    browser.press(ENTER, 1);
    assert_eq!(browser.value("getSelection().toString()"), "guardian start -n shop galera --without galera-1");
    scene.night(true);
    browser.until("document.querySelector('.says')?.textContent.includes('galera-1 has the newest data')");
    assert_eq!(browser.console(), Vec::<String>::new());
}

#[test]
fn a_failover_is_shown_while_it_happens_with_the_command_that_a_person_has() {
    let scene = Scene::new();
    let dashboard = scene.dashboard(&[]);
    let browser = at(&format!("{}sets/shop/redis", dashboard.address));
    for (stage, says, then) in [
        ("ask", "asking the replicas", "kubectl -n shop annotate statefulset redis stateful-guardian.io/hold="),
        ("prove", "have to prove that it cannot write", "kubectl taint node node-1 node.kubernetes.io/out-of-service"),
    ] {
        scene.failover(stage);
        browser.until(&format!("document.querySelector('.says')?.textContent.includes('{says}')"));
        browser.until(&format!("document.querySelector('.then')?.textContent.includes('{then}')"));
    }
    browser.until("document.querySelector('#pods').textContent.includes('has stopped replicating')");
    assert_eq!(browser.console(), Vec::<String>::new());
}

/// Takes the screenshots for the README and docs/output.md, and writes them to the directory SCREENSHOTS.
#[test]
fn pictures() {
    let Ok(folder) = std::env::var("SCREENSHOTS") else { return };
    let scene = Scene::new();
    let dashboard = scene.dashboard(&["--every", "1"]);
    let browser = at(&format!("{}sets/shop/redis", dashboard.address));
    // At the start, the same values are read several times. After 60 more readings they have been dropped.
    for second in 1..75 {
        let before = browser.value("document.querySelector('#plots').dataset.v");
        scene.controller(f64::from(second));
        browser.until(&format!("document.querySelector('#plots').dataset.v !== {before}"));
    }
    let (redis, galera) = ("sets/shop/redis", "sets/shop/galera");
    for (scheme, page, height) in
        [("light", "", 720), ("dark", redis, 1330), ("light", redis, 1330), ("dark", "", 720), ("dark", galera, 530)]
    {
        let size = json!({"width": 1200, "height": height, "deviceScaleFactor": 1, "mobile": false});
        browser.tools("Emulation.setDeviceMetricsOverride", &size);
        browser.tools("Emulation.setEmulatedMedia", &json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}));
        if page == galera {
            scene.night(false);
        }
        browser.go(&format!("{}{page}", dashboard.address));
        browser.until(LIVE);
        if page == galera {
            browser.until("document.querySelector('.says') && document.querySelectorAll('#pods td').length > 12");
        }
        let drawn = browser.tools("Page.captureScreenshot", &json!({"format": "png", "optimizeForSpeed": false}));
        let shown = [("", "start"), (redis, "set"), (galera, "restart")].into_iter().find(|(shown, _)| *shown == page);
        let name = format!("dashboard-{}-{scheme}.png", shown.expect("a page").1);
        let bytes = base64::engine::general_purpose::STANDARD.decode(drawn["data"].as_str().expect("a picture")).expect("base64");
        std::fs::write(Path::new(&folder).join(name), bytes).expect("a file");
    }
}

#[test]
fn the_report_of_a_scan_shows_names_as_text_and_has_its_style() {
    let name = "<img src=x onerror=alert(1)>";
    let pod = json!({"containers": [{"name": "db", "image": "postgres:18.1"}]});
    let set =
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": {"template": {"spec": pod}}});
    let page = crate::command::guardian(&["scan", "-f", "-", "-o", "html"], &set.to_string()).stdout;
    let browser = Browser::start();
    browser.go(&format!("data:text/html;base64,{}", base64::engine::general_purpose::STANDARD.encode(page)));
    assert!(browser.value("document.querySelector('h2').textContent").as_str().expect("a text").contains(name));
    assert_eq!(browser.value("document.images.length"), 0);
    assert_eq!(browser.value("getComputedStyle(document.querySelector('.high')).backgroundColor"), "rgb(179, 38, 30)");
    assert_eq!(browser.console(), Vec::<String>::new());
}
