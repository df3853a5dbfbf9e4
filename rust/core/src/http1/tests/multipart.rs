//! Multipart forms, and parameter names that are parts of an unencoded value.

use crate::http1::{Http1, ParamsError, Step, names_after_unencoded_value};
use crate::limits::{PARAMS_COUNT_MAX, PART_HEAD_BYTES_MAX};
use proptest::prelude::*;

const TYPE: &str = "multipart/form-data; boundary=mark";

type Pairs = Vec<(String, String)>;

/// Return the parameters, and the other content of the body.
fn read(content_type: &str, body: &[u8]) -> Result<(Pairs, Option<Vec<u8>>), ParamsError> {
    let mut connection = Http1::new();
    let head = format!("POST /?q=1 HTTP/1.1\r\nHost: h\r\nContent-Type: {content_type}\r\nContent-Length: ");
    connection.feed(format!("{head}{}\r\n\r\n", body.len()).as_bytes());
    connection.feed(body);
    assert_eq!(connection.poll(&mut Vec::new()), Step::Ready);
    let params = connection.request().params()?;
    let pairs = params.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    Ok((pairs, params.other_body().map(Vec::from)))
}

fn part(head: &str, value: &str) -> String {
    format!("--mark\r\nContent-Disposition: form-data; {head}\r\n\r\n{value}\r\n")
}

#[test]
fn multipart_form_from_any_tool_is_parsed() {
    let quoted = part("name=\"dataId\"", "a&b=%41+");
    let bare = part("name=group", "");
    let from_file = part("name=\"content\"; filename=\"name=x.yaml\"\r\nContent-Type: text/plain", "a: 1\r\n--mar\r\n");
    let body = format!("preamble\r\n{quoted}{bare}{from_file}--mark--\r\nepilogue");
    let expected = [("q", "1"), ("dataId", "a&b=%41+"), ("group", ""), ("content", "a: 1\r\n--mar\r\n")];
    let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    assert_eq!(read(TYPE, body.as_bytes()), Ok((expected.clone(), None)));
    let other_type = "Multipart/Form-Data; charset=utf-8; Boundary=\"mark\"";
    assert_eq!(read(other_type, body.as_bytes()), Ok((expected, None)));
}

#[test]
fn uploaded_file_is_not_a_parameter() {
    let mut body = part("name=\"policy\"", "SKIP").into_bytes();
    body.extend_from_slice(
        b"--mark\r\nContent-Disposition: form-data; name=\"file\"; filename=\"x\"\r\n\r\n\xff\0\r\n--mark--",
    );
    let pairs = vec![("q".to_owned(), "1".to_owned()), ("policy".to_owned(), "SKIP".to_owned())];
    assert_eq!(read(TYPE, &body), Ok((pairs, Some(b"\xff\0".into()))));
    assert_eq!(read("application/zip", b"PK").map(|(_, other)| other), Ok(Some(b"PK".into())));
}

#[test]
fn invalid_multipart_form_is_refused() {
    let whole = format!("{}--mark--", part("name=a", "1"));
    for (content_type, body, error) in [
        ("multipart/form-data", whole.as_str(), ParamsError::Boundary),
        ("multipart/form-data; boundary=other", &whole, ParamsError::Multipart),
        (TYPE, &whole[..whole.len() - 10], ParamsError::Multipart),
        (TYPE, "--mark\r\nno head", ParamsError::Multipart),
    ] {
        assert_eq!(read(content_type, body.as_bytes()), Err(error), "{content_type} {body}");
    }
    let binary = [part("name=a", "").trim_end().as_bytes(), b"\r\n\r\n\xff\r\n--mark--"].concat();
    assert_eq!(read(TYPE, &binary), Err(ParamsError::Utf8));
    let many = format!("{}--mark--", part("name=a", "1").repeat(PARAMS_COUNT_MAX));
    assert_eq!(read(TYPE, many.as_bytes()), Err(ParamsError::Count), "the query has one parameter as well");
}

#[test]
fn files_and_parts_without_a_name_count_as_parameters() {
    for name in ["name=file", "other=a"] {
        let many = format!("{}--mark--", part(name, "1").repeat(PARAMS_COUNT_MAX + 2));
        assert_eq!(read(TYPE, many.as_bytes()), Err(ParamsError::Count), "{name}");
    }
}

#[test]
fn part_with_a_very_long_head_is_refused() {
    let body = format!("{}--mark--", part(&format!("{}name=a", "x=;".repeat(PART_HEAD_BYTES_MAX)), "1"));
    assert_eq!(read(TYPE, body.as_bytes()), Err(ParamsError::Multipart));
}

#[test]
fn names_behind_plain_returns_names_after_unencoded_value() {
    let behind = |text: &str| names_after_unencoded_value(text.as_bytes(), "content");
    assert_eq!(behind("dataId=a&content=u: x?a=1&b=2&c%20d&e"), ["b", "c d", "e"]);
    assert_eq!(behind("content=a=1&b=2"), ["b"]);
    for encoded in
        ["content=u%3A+x%3Fa%3D1&b=2", "content=(a/b,c)!~*'&b=2", "content=&b=2", "a=x y&b=2", "contents=a b&b=2"]
    {
        assert!(behind(encoded).is_empty(), "{encoded}");
    }
}

proptest! {
    #[test]
    fn random_multipart_bytes_never_panic(body in prop::collection::vec(prop::sample::select(&b"-\r\nmark: ;=\"x"[..]), 0..200)) {
        let _ = read(TYPE, &body);
        let _ = read(TYPE, &[b"--mark\r\n", &body[..], b"\r\n--mark--"].concat());
    }
}
