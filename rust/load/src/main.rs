//! The program `nacos-load`.

use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.split_first() {
        Some((operation, rest)) if operation == "site" => nacos_load::play_site(rest),
        _ => ExitCode::from(nacos_load::run_command(arguments)),
    }
}
