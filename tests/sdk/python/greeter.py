"""An instance of the service "greeter" that answers each request with its port: `greeter.py host:port VERSION`."""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import nacos_core

address, version = sys.argv[1:]


class Greeting(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        body = json.dumps({"greeting": self.server.server_port}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


with ThreadingHTTPServer(("127.0.0.1", 0), Greeting) as server, nacos_core.connect(address) as client:
    client.naming.register("greeter", *server.server_address, metadata={"ver": version})
    print(server.server_port, flush=True)
    server.serve_forever()
