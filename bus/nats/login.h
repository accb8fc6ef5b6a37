// The ways in which a connection proves who it is. For nats_bus.cc.
#pragma once

#include <nats/nats.h>

#include <cstdlib>
#include <cstring>
#include <optional>
#include <string>

#include "bus/nats/keys.h"
#include "bus/nats/nats_bus.h"
#include "bus/nats/tickets.h"
#include "schemas/lib/base/numbers.h"

namespace kubus::bus {

// One attempt to log in. libnats uses it until the attempt has ended.
class Login {
 public:
  // Who has a ticket tries them in this order. The server for nodes accepts the key once it lists
  // the machine; that of an earlier release accepts only the password.
  enum class Way : uint8_t { kKey, kTicket, kPassword };

  static Way first_way(const NatsOptions& options) {
    return options.ticket.empty() ? Way::kPassword : Way::kKey;
  }
  // Returns the way to try on the same machine after a failure, if any.
  static std::optional<Way> next_way(Way failed, natsStatus status) {
    if (failed == Way::kTicket) return Way::kPassword;
    if (failed == Way::kKey && status == NATS_CONNECTION_AUTH_FAILED) return Way::kTicket;
    return std::nullopt;
  }

  Login(const NatsOptions& options, Way way) : way_(way), ticket_(options.ticket) {
    if (way != Way::kPassword) key_.emplace(Key::Use::kUser, options.password, options.user);
  }
  Login(const Login&) = delete;

  natsStatus configure(natsOptions* to, const NatsOptions& options, const std::string& server) {
    natsStatus s =
        natsOptions_SetURL(to, (way_ == Way::kTicket ? for_tickets(server) : server).c_str());
    if (s != NATS_OK || options.user.empty()) return s;
    if (!key_) return natsOptions_SetUserInfo(to, options.user.c_str(), options.password.c_str());
    if (way_ == Way::kKey)
      return natsOptions_SetNKey(to, key_->public_text().c_str(), on_nonce, this);
    return natsOptions_SetUserCredentialsCallbacks(to, on_ticket_wanted, this, on_nonce, this);
  }

 private:
  static std::string for_tickets(const std::string& server) {
    size_t port = server.rfind(':') + 1;
    return server.substr(0, port) +
           std::to_string(ticket_port(parse_integer<uint16_t>(server.substr(port)).value_or(0)));
  }

  // libnats frees the results of these two.
  static natsStatus on_ticket_wanted(char** ticket, char**, void* self) {
    *ticket = ::strdup(static_cast<Login*>(self)->ticket_.c_str());
    return *ticket != nullptr ? NATS_OK : NATS_NO_MEMORY;
  }
  static natsStatus on_nonce(char**, unsigned char** signature, int* size, const char* nonce,
                             void* self) {
    // A server without any keys sends no nonce.
    if (nonce == nullptr) return NATS_CONNECTION_AUTH_FAILED;
    Buffer bytes = static_cast<Login*>(self)->key_->sign(nonce);
    *signature = static_cast<unsigned char*>(std::malloc(bytes.size()));
    if (*signature == nullptr) return NATS_NO_MEMORY;
    std::memcpy(*signature, bytes.data(), bytes.size());
    *size = static_cast<int>(bytes.size());
    return NATS_OK;
  }

  Way way_;
  std::string ticket_;
  std::optional<Key> key_;
};

}  // namespace kubus::bus
