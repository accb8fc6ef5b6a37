// The event log on JetStream, over a separate connection to the account of the event stream. Loop
// thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/event_stream_subjects.h"
#include "bus/nats/nats_bus.h"
#include "bus/ports/event_log.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::bus {

struct JetStreamOptions {
  ClusterName cluster;
  Actor actor;             // receives the replies
  uint64_t max_bytes = 0;  // the stream then drops its oldest messages
};

class JetStream final : public EventLog {
 public:
  JetStream(NatsBus& bus, Clock& clock, Random& random, JetStreamOptions options);
  ~JetStream() override;  // pending callbacks are not called
  JetStream(const JetStream&) = delete;

  void open(Looked done) override;
  void look(Looked done) override;
  void renew(uint64_t next, Did done) override;
  bool append(const Subject& subject, ByteView payload, uint64_t after, Did done) override;
  std::unique_ptr<Subscription> watch_state(Bus::StateHandler handler) override;
  // Deletes the stream and all its messages. Not an error if it doesn't exist.
  void remove(Did done);

 private:
  struct Waiting {
    std::function<void(Result<Payload>)> done;
    Instant since;
  };

  Subject expect_answer(std::function<void(Result<Payload>)> done);
  void on_answer(const Message& message);
  void on_watch();
  using Read = std::function<void(Result<boost::json::object>)>;
  void ask(const Subject& api, const boost::json::object& body, Read done);
  void fetch_last(LogPlace place, Looked done);
  boost::json::object configuration() const;

  NatsBus& bus_;
  Clock& clock_;
  JetStreamOptions options_;
  Subjects names_;
  EventStreamSubjects subjects_;
  std::string nonce_;
  uint64_t next_ = 1;
  std::map<uint64_t, Waiting> waiting_;  // by number, oldest first
  Lifetime lifetime_;
  std::unique_ptr<Subscription> answers_;
  std::unique_ptr<Timer> watch_;
};

}  // namespace kubus::bus
