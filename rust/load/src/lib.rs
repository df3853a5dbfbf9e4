//! `nacos-load`: a load generator for any server that speaks the Nacos wire protocols.

mod across;
mod alarm;
mod caller;
mod connect;
mod connection;
mod driver;
mod expect;
mod fleet;
mod grpc_connection;
mod hold;
mod http1;
mod http2;
mod http_connection;
mod ledger;
mod loads;
mod long_poll;
mod options;
mod payload;
mod push;
mod report;
mod requests;
mod site;
mod socket;
mod template;
mod tls;
mod usage;

use connection::ConnectionError;
use options::{Options, OptionsError};
use serde_json::Value;

pub use site::main as play_site;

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
