//! `nacos-load`: a load generator for any server that speaks the Nacos wire protocols.

cfg_select! {
    unix => {
        mod across;
        mod alarm;
        mod caller;
        mod command;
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

        pub use command::run_command;
        pub use site::main as play_site;
    }
    _ => {
        /// Say that the generator needs the descriptors and timers of Unix.
        pub fn run_command(_arguments: Vec<String>) -> u8 {
            eprintln!("nacos-load: the load generator does not run on Windows; use --server from another system");
            2
        }
    }
}
