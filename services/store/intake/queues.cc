#include "services/store/intake/queues.h"

#include <algorithm>

#include "bus/actors.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/delegation.h"

namespace kubus::store {
namespace {

constexpr std::string_view kEvents = "events", kElections = "elections";

// Shares of the time while all roles have something waiting.
constexpr int64_t kWeightOfPeople = 32, kWeightOfElections = 32, kWeightOfComponents = 16,
                  kWeightOfEvents = 1;

std::string caller_of(const Incoming& incoming, std::string_view role) {
  const auto* user = incoming.request != nullptr ? incoming.request->on_behalf_of() : nullptr;
  std::string out(role);
  out.append("\n").append(incoming.actor);
  if (user != nullptr) out.append("\n").append(text_of(user->user()));
  // Users decide how much Guards and Releases read, which must not delay the other controllers.
  if (incoming.request != nullptr &&
      guards::delegator_of(incoming.actor, text_of(incoming.request->source())))
    out.append("\nguards");
  return out;
}

bool is_component(std::string_view name) {
  auto found = std::ranges::find(bus::actors(), name, &bus::ActorInfo::name);
  return found != bus::actors().end() && !found->person;
}

// Components write Events, and the leases by which they elect leaders, under roles of their own.
std::string_view role_of(const Incoming& incoming) {
  std::string_view actor = incoming.actor, name = actor.substr(0, actor.find(':'));
  const auto* operations = incoming.request != nullptr ? incoming.request->operations() : nullptr;
  if (operations == nullptr || operations->size() == 0 || !is_component(name)) return name;
  const wire::Operation& first = *operations->Get(0);
  std::string_view resource = text_of(first.resource());
  if (resource == "leases" && text_of(first.namespace_()) == "kube-system") return kElections;
  // The store deletes Events at its own pace, and must keep up with all their writers.
  return resource == kEvents && name != "store" ? kEvents : name;
}

int64_t weight_of(std::string_view role) {
  if (role == kEvents) return kWeightOfEvents;
  if (role == kElections) return kWeightOfElections;
  return is_component(role) ? kWeightOfComponents : kWeightOfPeople;
}

int64_t least_weight(Which which) {
  if (which == Which::kUrgent) return std::min(kWeightOfPeople, kWeightOfElections);
  return which == Which::kWithoutEvents ? kWeightOfComponents : 0;
}

// Clients repeat a request after seconds without an answer, so only the requests that have waited
// longest are compared.
bool waits_already(const std::deque<Incoming>& waiting, const Incoming& incoming) {
  constexpr size_t kMaxCompared = 16;
  if (incoming.request == nullptr) return false;
  std::string_view id = text_of(incoming.request->id());
  auto end = waiting.begin() + static_cast<ptrdiff_t>(std::min(waiting.size(), kMaxCompared));
  return std::any_of(waiting.begin(), end, [&](const Incoming& w) {
    return text_of(w.request->id()) == id && w.reply_to == incoming.reply_to;
  });
}

}  // namespace

bus::Duration FairQueues::wait_for(const Role& role, const std::string& name,
                                   const Queue& queue) const {
  int64_t weight = weight_of(name);
  auto before =
      static_cast<int64_t>(queue.waiting.size() * std::max<size_t>(1, role.callers.size()));
  return role.average_time * before * std::max(roles_.weight(), weight) / weight;
}

bool FairQueues::push(Incoming incoming, bus::Duration left) {
  std::string name(role_of(incoming)), caller = caller_of(incoming, name);
  auto at = queues_.find(caller);
  Role& role = by_name_[name];
  if (at == queues_.end()) {
    if (role.callers.size() >= limits_.callers) return false;
    at = queues_.emplace(caller, Queue()).first;
  }
  Queue& queue = at->second;
  if (waits_already(queue.waiting, incoming)) return true;
  size_t bytes = incoming.payload.size();
  bool full = queue.waiting.size() >= limits_.requests || queue.bytes + bytes > limits_.bytes ||
              wait_for(role, name, queue) > left;
  if (full && !queue.waiting.empty()) return false;
  if (name == kEvents && role.waiting >= limits_.events) {
    if (queue.waiting.empty()) queues_.erase(at);
    return false;
  }
  queue.bytes += bytes;
  queue.waiting.push_back(std::move(incoming));
  roles_.enter(name, weight_of(name));
  role.callers.enter(caller);
  ++role.waiting;
  ++size_;
  return true;
}

bool FairQueues::empty(Which which) const {
  return returned_.empty() && roles_.next(least_weight(which)) == nullptr;
}

std::optional<Incoming> FairQueues::take(Which which) {
  if (!returned_.empty()) {
    Incoming first = std::move(returned_.front());
    returned_.pop_front();
    return first;
  }
  const std::string* next_role = roles_.next(least_weight(which));
  if (next_role == nullptr) return std::nullopt;
  last_role_ = *next_role;
  Role& role = by_name_[last_role_];
  last_caller_ = *role.callers.next();
  auto at = queues_.find(last_caller_);
  Queue& queue = at->second;
  Incoming next = std::move(queue.waiting.front());
  queue.waiting.pop_front();
  queue.bytes -= next.payload.size();
  --role.waiting;
  --size_;
  role.callers.charge(last_caller_, 0);
  roles_.charge(last_role_, 0);
  if (queue.waiting.empty()) {
    queues_.erase(at);
    role.callers.leave(last_caller_);
    if (role.callers.empty()) roles_.leave(last_role_);
  }
  return next;
}

void FairQueues::charge(bus::Duration time) {
  auto at = by_name_.find(last_role_);
  if (at == by_name_.end()) return;
  constexpr int kRemembered = 8;
  // A single pause of the process must not make all requests look slow.
  bus::Duration& average = at->second.average_time;
  average += (std::min(time, 4 * average + std::chrono::milliseconds(5)) - average) / kRemembered;
  at->second.callers.charge(last_caller_, time.count());
  roles_.charge(last_role_, time.count());
}

bool FairQueues::took_events() const {
  return last_role_ == kEvents;
}

void FairQueues::put_back(Incoming incoming) {
  returned_.push_back(std::move(incoming));
}

}  // namespace kubus::store
