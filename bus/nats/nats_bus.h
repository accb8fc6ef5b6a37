// The Bus on a real nats-server. The only user of libnats.
//
// The loop reads and writes the connection's socket, so all messages of a turn are sent in one
// write; libnats' single delivery thread only puts messages into an inbox. Requests and replies
// bypass it, which saves each of them two wakeups of threads. With TLS, libnats uses a
// thread for reading and writes at each publish, because its event-loop mode leaves decrypted bytes
// unread. Reconnecting is done here: a lost connection is replaced by a new one, with backoff, for
// as long as the process runs, also after authentication errors (the server may be reloading its
// users). Each attempt goes to the next server. See also spare_reader.h and silent_peer.h.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"

namespace kubus::bus {

struct NatsOptions {
  std::vector<std::string> servers;
  // Replaces `servers` before each reconnection, unless it is null or returns none.
  std::function<std::vector<std::string>()> current_servers = {};
  std::string user, password;
  std::string ca_file, cert_file, key_file;
  std::string name;  // shown by the server's monitoring
  size_t most_waiting =
      262'144;  // messages that the loop has not yet taken; beyond it they are dropped: kLossy
  size_t most_waiting_bytes = 64 << 20;
  std::string ticket = {};  // see login.h
};

// Watches a socket on the loop until destroyed. Owns and closes the descriptor.
class SocketWatch {
 public:
  virtual ~SocketWatch() = default;
  // Calls `f` once when the socket accepts bytes again.
  virtual void when_writable(std::function<void()> f) = 0;
};
// `on_readable` is called when there is data to read, or the end of the connection.
using WatchSocket =
    std::function<std::unique_ptr<SocketWatch>(int descriptor, std::function<void()> on_readable)>;

// `post` runs a function on the loop and may be called from any thread. The others are as in Ports.
class NatsBus : public Bus {
 public:
  NatsBus(NatsOptions options, std::function<void(std::function<void()>)> post, WatchSocket watch,
          Clock& clock, Random& random, Log& log, Workers& workers);
  ~NatsBus() override;

  bool publish(const Subject& subject, ByteView payload, const Subject* reply) override;
  // Like publish(), with a header for the server.
  bool publish_with_header(const Subject& subject, ByteView payload, const Subject& reply,
                           const std::string& name, const std::string& value);
  std::unique_ptr<Subscription> subscribe(const Pattern& pattern, Handler handler) override;
  std::unique_ptr<Subscription> watch_state(StateHandler handler) override;
  // Calls `f` with the server's message whenever it refuses a subscription or a publish.
  void on_refusal(std::function<void(const std::string&)> f);
  // Whether the last attempt to connect has failed because the server refused the credentials.
  bool login_refused() const;
  bool connected() const override;
  size_t max_payload() const override;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::bus
