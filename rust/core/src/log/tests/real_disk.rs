//! Features of the real disk that the simulated one lacks: writes of many parts in one call, and reserved space.

use std::path::PathBuf;

use crate::log::{Disk, RealDisk};

/// A temporary folder that is removed on drop.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("nacos-core-{name}-{}", std::process::id()));
        Self(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[test]
fn write_parts_above_system_limit_writes_all_in_order() {
    let folder = Folder::new("parts");
    let disk = RealDisk::new(&folder.0, false).expect("a folder");
    let file = disk.open("file", true).expect("a file");
    // More parts than one system call accepts, some of them empty.
    let parts: Vec<Vec<u8>> = (0..3_000_u32).map(|number| vec![number as u8; (number % 5) as usize]).collect();
    let borrowed: Vec<&[u8]> = parts.iter().map(|part| &part[..]).collect();
    file.write_parts_at(&borrowed, 7).expect("written");
    let expected = parts.concat();
    let mut found = vec![0; 7 + expected.len()];
    assert_eq!(file.length().expect("a length"), found.len() as u64);
    file.read_at(&mut found, 0).expect("read");
    assert_eq!(found[..7], [0; 7]);
    assert_eq!(found[7..], expected);
    file.write_parts_at(&[&[], &[]], 0).expect("empty parts are valid");
}

#[test]
fn reserve_keeps_length_and_contents() {
    let folder = Folder::new("reserve");
    let disk = RealDisk::new(&folder.0, false).expect("a folder");
    let file = disk.open("file", true).expect("a file");
    file.write_at(b"before", 0).expect("written");
    file.reserve(3, 1 << 20);
    assert_eq!(file.length().expect("a length"), 6);
    let mut found = [0; 6];
    file.read_at(&mut found, 0).expect("read");
    assert_eq!(&found, b"before");
}
