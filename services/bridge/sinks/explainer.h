// Gets the causes of a Subscription's Problems from a gateway, one at a time. The store decides
// what the gateway may read for it. Deterministic; loop thread only.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/bridge/sinks/message.h"
#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

class Explainer {
 public:
  using Done = std::function<void(std::vector<Message>)>;
  // All deliveries that start within kWaitPeriod wait for up to kMaxWait together.
  static constexpr std::chrono::seconds kMaxWait{5}, kWaitPeriod{30};

  // `context` must outlive the explainer.
  explicit Explainer(const TargetContext& context);
  Explainer(const Explainer&) = delete;

  // For a delivery; one at a time. Calls `done` later, with those causes of the first `count`
  // messages that arrive in time.
  void explain(std::vector<Message> messages, size_t count, Done done);
  // For the repetition of alerts: adds the causes that are known, and requests them for the next.
  void explain_again(std::vector<Message>* messages);

 private:
  struct Question {
    std::string uid;  // of the Problem
    boost::json::object body;
    bool awaited = false;  // by the delivery
  };
  struct Known {
    boost::json::object cause;
    bus::Instant at;
  };

  void request(const Message& message, bool awaited);
  void add_known(std::vector<Message>* messages);
  void ask_next();
  void search();
  void send(std::string_view gateway, std::string_view route, ByteView body);
  void on_answer(const bus::Message& message);
  void end_question();
  void end_wait();

  const TargetContext& context_;
  bus::Ports ports_;
  std::map<std::string, Known> known_;  // by the Problem's uid
  std::deque<Question> questions_;      // the first is under way while `timeout_` is set
  std::vector<Message> waiting_;
  Done done_;
  bus::Instant waiting_since_, period_end_;
  bus::Duration wait_left_{};
  std::string inbox_;
  uint64_t sent_ = 0;       // the last token of the subject of the expected answer
  bool searching_ = false;  // that answer is a gateway's name
  std::unique_ptr<bus::Timer> timeout_, retry_, deadline_;
  std::unique_ptr<bus::Subscription> answers_;
};

}  // namespace kubus::bridge
