// The outstanding requests of a client: sends, repeats, times out and matches answers. Loop thread
// only. One timer for all requests.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include <functional>
#include <memory>
#include <queue>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kit {

class Calls {
 public:
  using Done = Client::Done<Answer>;

  Calls(bus::Ports ports, const ClientOptions& options, const bus::Subjects& subjects);
  Calls(const Calls&) = delete;

  void call(wire::RequestT request, Done done);
  // `done` gets the error in a later turn of the loop.
  void fail_soon(Error error, Done done);
  const ClientStats& stats() const { return stats_; }

 private:
  struct Pending {
    uint64_t serial = 0;
    size_t operations = 0;
    bus::Instant sent, deadline, due;
    bus::Subject subject;
    flatbuffers::DetachedBuffer bytes;
    int attempts = 0;
    bool told_time = false;
    std::string unavailable;  // the store's last reason
    Done done;
    bool had_tables = false;
    bus::Duration extended{};  // how far the deadline was moved
  };
  struct Due {
    bus::Instant at;
    uint64_t serial = 0;
    std::string id;
    friend bool operator<(const Due& a, const Due& b) {
      return b.at != a.at ? b.at < a.at : b.serial < a.serial;
    }
  };
  using Map = std::unordered_map<std::string, Pending>;

  void on_message(const bus::Message& message);
  void on_reply(const wire::Reply& reply, const Payload& payload);
  bool correct_deadline(Pending& pending, int64_t store_ms);
  void repeat_as_text(Map::iterator at);
  void extend_deadline(Pending& pending);
  int64_t wall_ms() const { return ports_.clock.wall_ns() / 1'000'000 + skew_ms_; }
  void on_state(bus::BusState state);
  void repeat_all(bus::Instant at);
  void on_timeout();
  void send(Pending& pending);
  void finish(Map::iterator at, Result<Answer> result);
  void schedule(const std::string& id, Pending& pending, bus::Instant at);
  bus::Duration repeat_after() const;
  bus::Instant in_about(bus::Duration delay);
  bool is_over(const Due& due) const;
  void arm();

  bus::Ports ports_;
  const ClientOptions& options_;
  const bus::Subjects& subjects_;
  bus::Subject reply_to_;
  Map pending_;
  std::priority_queue<Due> due_;
  bus::Instant armed_;
  bool was_connected_ = false;
  bool is_component_;  // people's patches travel as they were written
  bool store_takes_tables_ = false;
  std::unique_ptr<bus::Timer> timer_;
  std::vector<std::pair<Error, Done>> failed_;
  std::unique_ptr<bus::Timer> failed_timer_;
  uint64_t next_serial_ = 1;
  int64_t skew_ms_ = 0;  // how far the store's clock is ahead of ours, once it complained
  bus::Instant skew_learnt_;
  ClientStats stats_;
  Lifetime lifetime_;
  std::unique_ptr<bus::Subscription> replies_, states_, leaders_;
};

}  // namespace kubus::kit
