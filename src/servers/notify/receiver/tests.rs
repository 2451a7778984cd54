use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::*;

async fn read_until(stream: &mut (impl AsyncRead + Unpin), end: &str) -> Option<String> {
    let mut text = String::new();
    while !text.ends_with(end) {
        text.push(stream.read_u8().await.ok()?.into());
    }
    Some(text)
}

/// Posts to a server with a certificate for `name`, which is also its own proxy. In the Secret, `PORT` and `PEM` stand for its port and
/// its certificate. Returns the result, and what the server has read.
async fn post(name: &str, status: u16, secret: &[(&str, &str)]) -> (Result<(), String>, String) {
    let identity = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(identity.signing_key.serialize_der().into());
    let builder = ServerConfig::builder_with_provider(guardian_cluster::tls::provider().into())
        .with_safe_default_protocol_versions()
        .unwrap();
    let tls = builder.with_no_client_auth().with_single_cert(vec![identity.cert.der().clone()], key).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let folder = tempfile::tempdir().unwrap();
    for (key, value) in secret {
        std::fs::write(folder.path().join(key), value.replace("PORT", &port).replace("PEM", &identity.cert.pem())).unwrap();
    }
    let receiver = Receiver::new(folder.path().to_owned());
    let serve = async {
        let (mut stream, _) = listener.accept().await.ok()?;
        let mut read = String::new();
        if receiver.has(PROXY) {
            read = read_until(&mut stream, "\r\n\r\n").await?;
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.ok()?;
        }
        let mut stream = TlsAcceptor::from(Arc::new(tls)).accept(stream).await.ok()?;
        read += &read_until(&mut stream, "}").await?;
        stream.write_all(format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\n\r\n").as_bytes()).await.ok()?;
        stream.flush().await.ok().map(|()| read)
    };
    let message = Style::default().test();
    let (result, read) = tokio::join!(receiver.post(Format::Slack, &message), serve);
    (result.map_err(|refusal| refusal.why), read.unwrap_or_default())
}

#[tokio::test]
async fn a_message_arrives_with_a_private_authority_and_through_a_proxy() {
    let (result, read) = post("localhost", 200, &[(URL, "https://a:b%40@localhost:PORT/hook?t=1\n"), (AUTHORITY, "PEM")]).await;
    assert_eq!(result, Ok(()));
    assert!(["POST /hook?t=1 ", "Basic YTpiQA==", r#"{"text":"This is a test"#].iter().all(|part| read.contains(part)), "{read}");

    let secret = [(URL, "https://chat.invalid/hook"), (AUTHORITY, "PEM"), (PROXY, "127.0.0.1:PORT")];
    let (result, read) = post("chat.invalid", 204, &secret).await;
    assert_eq!(result, Ok(()));
    assert!(read.starts_with("CONNECT chat.invalid:443 ") && read.contains("POST /hook "), "{read}");
}

#[tokio::test]
async fn an_error_has_its_cause_and_no_part_of_the_address() {
    for (name, authority, cause) in
        [("localhost", "PEM", "with 500"), ("localhost", "", "`ca.crt`"), ("other", "PEM", "another name")]
    {
        let (result, _) = post(name, 500, &[(URL, "https://localhost:PORT/token"), (AUTHORITY, authority)]).await;
        let error = result.unwrap_err();
        assert!(error.contains(cause) && !error.contains("localhost") && !error.contains("token"), "{error}");
    }
}

#[tokio::test]
async fn a_heartbeat_fails_if_the_service_does_not_know_its_check() {
    for (answer, is_known) in [("OK", true), ("", true), ("OK (not found)", false)] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(HEARTBEAT_URL), format!("http://{}/uuid", listener.local_addr().unwrap())).unwrap();
        let serve = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            read_until(&mut stream, "\r\n\r\n").await.unwrap();
            stream
                .write_all(format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{answer}", answer.len()).as_bytes())
                .await
                .unwrap();
        };
        let receiver = Receiver::new(folder.path().to_owned());
        let (result, ()) = tokio::join!(receiver.beat(), serve);
        assert_eq!(result.is_ok(), is_known, "{answer}: {result:?}");
    }
}
