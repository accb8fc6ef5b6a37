// A TLS client inside a stream to a port. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "schemas/lib/token/certificate.h"
#include "services/common/net/bytestream/ports.h"

struct ssl_ctx_st;

namespace kubus::stream {

// The settings for connections to one server.
class TlsClient {
 public:
  struct Options {
    std::string name;       // or an IP address; the server's certificate must have it
    std::string ca_pem;     // empty: the system's authorities
    bool insecure = false;  // accepts any certificate
    std::string certificate_pem = {}, key_pem = {};  // shown to the server; empty: none
  };
  // Returns kUnavailable for a malformed certificate or key.
  static Result<TlsClient> create(const Options& options);

  // Returns a stream whose kIn is encrypted and whose kOut is decrypted, inside the one that `open`
  // returns. `opened` follows the handshake.
  using Open = std::function<std::unique_ptr<Stream>(Stream::Handlers)>;
  // Can refuse the server's verified certificate, before any byte of kIn is sent.
  using Check = std::function<Status(const token::Certificate&)>;
  std::unique_ptr<Stream> connect(const Open& open, Stream::Handlers handlers,
                                  Check check = {}) const;

 private:
  std::shared_ptr<ssl_ctx_st> context_;
  std::string name_;  // for SNI; empty for an address
};

// As StreamDialer::connect(), but kIn is encrypted and kOut is decrypted; `opened` follows the
// handshake. The server's certificate isn't verified: the ticket determines the Pod.
std::unique_ptr<Stream> connect_tls(StreamDialer& dialer, const Ticket& ticket,
                                    Stream::Handlers handlers);

}  // namespace kubus::stream
