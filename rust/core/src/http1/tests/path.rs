//! Normalization of paths.

use crate::http1::normal_path;

#[test]
fn path_spellings_are_normalized() {
    for path in ["/nacos/v1", "/nacos/v1/", "//nacos///v1//", "/%6eacos/v%31", "/nacos/%761/"] {
        assert_eq!(normal_path(path), "/nacos/v1", "{path}");
    }
    assert_eq!((normal_path("/"), normal_path("//"), normal_path("*")), ("/".into(), "/".into(), "*".into()));
}

#[test]
fn path_reserved_escapes_and_dots_stay() {
    for path in [
        "/a%2fb",
        "/a%2Fb",
        "/a;x=1",
        "/a/../b",
        "/a/./b",
        "/a%20",
        "/a%00",
        "/a%",
        "/a%4",
        "/a%zz",
        "/%25%34%31",
        "/\u{e4}%e4",
    ] {
        assert_eq!(normal_path(path), if path == "/%25%34%31" { "/%2541" } else { path });
    }
}
