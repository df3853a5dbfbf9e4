//! The real disk: writes of many parts in one call, reserved space, removal of open files, and the lock.

use std::io::ErrorKind;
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

#[test]
fn removed_file_stays_readable_and_frees_its_name() {
    let folder = Folder::new("removed 配置");
    let disk = RealDisk::new(&folder.0, true).expect("a folder");
    let file = disk.open("file", true).expect("a file");
    file.write_at(b"old", 0).expect("written");
    disk.remove("file").expect("removed");
    disk.sync_directory().expect("synced");
    assert_eq!(disk.remove("file").map_err(|error| error.kind()), Err(ErrorKind::NotFound));
    assert_eq!(disk.open("file", true).and_then(|new| new.length()).expect("a new file"), 0);
    let mut found = [0; 3];
    file.read_at(&mut found, 0).expect("read");
    assert_eq!(&found, b"old");
    assert_eq!(file.read_at(&mut found, 1).map_err(|error| error.kind()), Err(ErrorKind::UnexpectedEof));
    drop(file);
    assert_eq!(disk.list().expect("names"), ["file"]);
}

#[test]
fn lock_names_its_owner_until_it_is_dropped() {
    let folder = Folder::new("lock");
    let disk = RealDisk::new(&folder.0, false).expect("a folder");
    let lock = disk.lock().expect("the first lock");
    let refusal = disk.lock().expect_err("a second lock");
    assert_eq!(refusal.kind(), ErrorKind::WouldBlock);
    assert_eq!(refusal.to_string(), format!("process {}", std::process::id()));
    drop(lock);
    disk.lock().expect("a free folder");
    assert!(disk.free_bytes().is_some_and(|bytes| bytes > 0));
}
