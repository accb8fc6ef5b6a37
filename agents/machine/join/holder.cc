#include "agents/machine/join/holder.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/join/https.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/host/node/kubelet_address.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/nodes/holder.h"

namespace kubus::machine {
namespace {

std::string refusal_file(const Layout& layout) {
  return layout.dir + "/refused-as-node";
}

// Returns the time at which the controllers found the node's machine gone; "" if they haven't.
std::string outage_of(const Object& node) {
  // A machine with a blocked tunnel counts as unreachable, although it runs.
  const bool is_blocked = pod_network::is_tunnel_blocked(node);
  const auto* status = node.as<core::v1::Node>()->status();
  int64_t start = 0;
  for (const auto* condition : Elements(get(status, &core::v1::NodeStatus::conditions))) {
    const std::string_view type = text_of(condition->type()), value = text_of(condition->status());
    if ((type == "MachineUnreachable" && value == "True" && !is_blocked) ||
        (type == "Ready" && value == "Unknown"))
      start = std::max(start, condition->last_transition_time().value_or(0));
  }
  return start == 0 ? "" : std::to_string(start);
}

}  // namespace

std::string own_machine_id(const ClusterConfig& config) {
  // Behind NAT, a clone has the same address.
  const std::string boot = read_or_empty("/proc/sys/kernel/random/boot_id");
  return config.address + "/" + boot.substr(0, boot.find('\n'));
}

Status record_refusal(const Layout& layout, const std::string& holder_address) {
  return write_file(refusal_file(layout), holder_address);
}

Status remove_refusal(const Layout& layout) {
  const std::string file = refusal_file(layout);
  if (!exists(file)) return {};
  return std::remove(file.c_str()) == 0 ? sync_directory(layout.dir) : errno_error(file);
}

Status check_not_refused(const Layout& layout, const ClusterConfig& config) {
  auto holder = read_file(refusal_file(layout));
  if (!holder) return {};
  return Error(
      Code::kForbidden,
      fmt::format(
          "another machine runs as the node {0}, at {1}, so this one starts no Pod. One of the two "
          "has a copy of the other's disk.\n"
          "  To add this machine as a new node, run `kubus token create` on the control plane, and "
          "run its command here with `--node NAME`.\n"
          "  To continue {0} with the files of this machine instead, run `kubus down` on the other "
          "one, delete {2}, and run `kubus up` here",
          config.node, *holder, refusal_file(layout)));
}

bool kubelet_answers(const Layout& layout, const std::string& server) {
  const http::DownloadOptions options{.ca_file = layout.pki("ca.crt"),
                                      .max_silence = std::chrono::seconds(1)};
  return request_https(options, server, "/healthz").ok();
}

NodeHolder::NodeHolder(bus::Ports ports, kit::Client& client, std::string machine,
                       Handlers handlers)
    : ports_(ports), client_(client), machine_(std::move(machine)), handlers_(std::move(handlers)) {
  // The holder can't answer without the bus, so that time doesn't count.
  bus_state_ = ports_.bus.watch_state([this](bus::BusState) {
    if (state_ != State::kAsking && state_ != State::kOverdue) return;
    start_over();
    reconcile();
  });
}

void NodeHolder::on_node(const Object& node) {
  if (is_ahead_ && node && node.revision() < node_.revision()) return;
  is_ahead_ = false;
  node_ = node;
  reconcile();
}

void NodeHolder::reconcile() {
  if (!node_ || is_writing_ || state_ == State::kRefused) return;
  if (std::exchange(holder_, annotation(nodes::kHolder)) != annotation(nodes::kHolder))
    start_over();
  if (holder_ == machine_) return hold();
  const bool has_asked = state_ != State::kNew;
  if (has_asked && annotation(nodes::kCandidate).empty()) {
    if (annotation(nodes::kRefusedMachine) != machine_) return ask();
    state_ = State::kRefused;
    answer_timer_.reset();
    return handlers_.on_refused(std::string(nodes::address_of_machine(holder_)));
  }
  // An outage lasts until the new holder's Pods run. A clone that boots meanwhile has to ask.
  const std::string outage = outage_of(node_);
  const bool is_gone = !outage.empty() && outage != annotation(nodes::kHolderOutage);
  if (holder_.empty() || is_gone || state_ == State::kOverdue) return take_over();
  if (!has_asked) ask();
}

void NodeHolder::hold() {
  if (std::exchange(state_, State::kHolding) != State::kHolding) handlers_.on_held();
  const std::string_view candidate = annotation(nodes::kCandidate);
  if (candidate.empty()) return;
  boost::json::object answer{{nodes::kCandidate, nullptr}};
  if (candidate != machine_) answer[nodes::kRefusedMachine] = candidate;
  // No precondition: while two kubelets run, the Node changes all the time.
  write(std::move(answer), Revision(), nullptr);
}

void NodeHolder::take_over() {
  boost::json::object annotations{
      {nodes::kHolder, machine_}, {nodes::kCandidate, nullptr}, {nodes::kHolderOutage, nullptr}};
  if (const std::string outage = outage_of(node_); !outage.empty())
    annotations[nodes::kHolderOutage] = outage;
  // Only a person lets a refused machine start again, and has then chosen between the two.
  const std::string_view refused = annotation(nodes::kRefusedMachine);
  const std::string_view address = nodes::address_of_machine(machine_);
  if (refused == machine_ || (nodes::address_of_machine(refused) == address &&
                              nodes::address_of_machine(holder_) != address))
    annotations[nodes::kRefusedMachine] = nullptr;
  write(std::move(annotations), node_.revision(), nullptr);
}

void NodeHolder::ask() {
  start_over();
  write({{nodes::kCandidate, machine_}}, Revision(), [this] {
    state_ = State::kAsking;
    await_answer(kAnswerTime);
  });
}

// `waited` is the time since the question when the timer ends.
void NodeHolder::await_answer(std::chrono::seconds waited) {
  answer_timer_ = ports_.clock.after(kAnswerTime, [this, waited] {
    const std::string_view address = nodes::address_of_machine(holder_);
    if (node_ && waited < kLongAnswerTime && address != nodes::address_of_machine(machine_)) {
      const uint16_t port = kubelet_address(*node_.as<core::v1::Node>()).port;
      if (handlers_.kubelet_answers(fmt::format("{}:{}", address, port)))
        return await_answer(waited + kAnswerTime);
    }
    state_ = State::kOverdue;
    reconcile();
  });
}

void NodeHolder::start_over() {
  state_ = State::kNew;
  answer_timer_.reset();
}

void NodeHolder::write(boost::json::object annotations, Revision precondition,
                       std::function<void()> done) {
  static constexpr std::chrono::milliseconds kAfterConflict{50}, kAfterFailure{1000};
  is_writing_ = true;
  const boost::json::object patch{{"metadata", {{"annotations", std::move(annotations)}}}};
  auto on_reply = [this, done = std::move(done)](const Result<Object>& node) {
    if (node && *node) {
      if (done) done();
      if (node_ && node->revision() > node_.revision()) {
        node_ = *node;
        is_ahead_ = true;
      }
      is_writing_ = false;
      return reconcile();
    }
    const bool is_conflict = !node && node.error().code == Code::kConflict;
    if (!is_conflict && state_ != State::kHolding) start_over();
    retry_timer_ = ports_.clock.after(is_conflict ? kAfterConflict : kAfterFailure, [this] {
      is_writing_ = false;
      reconcile();
    });
  };
  client_.merge_patch(node_.key(), boost::json::serialize(patch), {.revision = precondition},
                      lifetime_.bind(std::move(on_reply)));
}

}  // namespace kubus::machine
