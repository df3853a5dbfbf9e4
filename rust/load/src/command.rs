//! Runs one operation.

use crate::connection::ConnectionError;
use crate::options::{self, Options, OptionsError};
use crate::{across, connect, fleet, hold, loads, long_poll, push, report, usage};
use serde_json::Value;

/// Run a command line, without the name of the program. Print the report, and return the exit code.
pub fn run_command(arguments: Vec<String>) -> u8 {
    let options = match Options::parse(arguments) {
        Ok(options) => options,
        Err(OptionsError::Help) => {
            println!("{}", options::HELP);
            return 0;
        }
        Err(error) => {
            eprintln!("nacos-load: {error}");
            return 2;
        }
    };
    match run(&options) {
        Ok(Some(report)) => {
            println!("{report}");
            u8::from(report["errors"] != 0)
        }
        Ok(None) => {
            eprintln!("nacos-load: unknown operation {}; --help lists all operations", options.operation);
            2
        }
        Err(error) => {
            eprintln!("nacos-load: {} on {}: {error}", options.operation, options.http);
            1
        }
    }
}

fn run(options: &Options) -> Result<Option<Value>, ConnectionError> {
    let _ = usage::raise_descriptor_limit(); // macOS may refuse, and most loads need few
    if let Some(outcome) = loads::run(options)? {
        return Ok(Some(report::of_load(options, &outcome)));
    }
    if let Some(outcome) = connect::run(options)? {
        return Ok(Some(report::of_load(options, &outcome)));
    }
    if let Some(ledger) = push::run(options)? {
        return Ok(Some(report::of_push(options, &ledger)));
    }
    if let Some(ledger) = across::run(options)? {
        return Ok(Some(report::of_push(options, &ledger)));
    }
    if let Some(report) = fleet::run(options)? {
        return Ok(Some(report));
    }
    if let Some(ledger) = long_poll::run(options)? {
        return Ok(Some(report::of_push(options, &ledger)));
    }
    Ok(hold::run(options)?.map(|held| report::of_hold(options, &held)))
}
