//! Compares the log with a simple model, on a disk that injects faults.

mod crash;
mod damage;
mod model;
mod operations;
mod packed;
mod real_disk;
mod record;
mod recovery;
mod steps;
mod threads;
