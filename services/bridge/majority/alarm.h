// Reports to the cluster-wide Subscriptions to Problems that this member has lost the majority, and
// later that it is back. Runs on each member, without an election. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "services/bridge/http/network.h"
#include "services/bridge/majority/last_known.h"
#include "services/bridge/majority/watch.h"
#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

struct MajorityAlarmOptions {
  std::string member;
  std::vector<ip::Address> machines;  // of the control plane
  std::string source;                 // of CloudEvents; "": "/kubus/CLUSTER"
  // A text without credentials, by which a later process closes the alarm that this one has opened.
  std::string saved;
  std::function<void(std::string)> save;
};

class MajorityAlarm {
 public:
  // The targets of `make_target` must obey `network`, which outlives this object.
  MajorityAlarm(bus::Ports ports, kit::Client& client, ClusterNetwork& network,
                TargetFactory make_target, MajorityAlarmOptions options);
  MajorityAlarm(const MajorityAlarm&) = delete;

 private:
  struct Channel {
    std::unique_ptr<TargetSink> sink;
    bool accepted = false;
  };

  void on_status(ByteView bytes);
  void on_tick();
  // A round reads the recipients, and sends the message to each that needs it. Rounds never
  // overlap, so a closing message can't overtake its opening one.
  void start_round();
  void send_to_all(const LastKnown::Recipients& recipients);
  void send(const Recipient& recipient, const Message& message);
  Result<std::unique_ptr<TargetSink>> make_sink(const Recipient& recipient);
  void end_step(const Status& status);
  void save();
  bool is_lost() const { return reporting_ == MajorityWatch::State::kLost; }

  bus::Ports ports_;
  kit::Client& client_;
  ClusterNetwork& network_;
  TargetFactory make_target_;
  MajorityAlarmOptions options_;
  MajorityWatch watch_;
  LastKnown store_;

  MajorityWatch::State reporting_ = MajorityWatch::State::kUnknown;  // changes between rounds
  int64_t start_ns_ = 0;
  std::set<std::string> alarmed_;  // the uids of Subscriptions that await the closing message
  std::map<std::string, Channel> channels_;  // by uid
  size_t pending_ = 0;                       // steps of the round
  int retries_ = 0;                          // of this message
  bool failed_ = false;                      // a step of the round
  bus::Instant next_round_;
  std::unique_ptr<bus::Subscription> statuses_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
