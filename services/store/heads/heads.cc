#include "services/store/heads/heads.h"

#include "bus/member_subjects.h"
#include "schemas/bus/event_generated.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kHeadInterval = std::chrono::seconds(1);
// Feeds ask the store by themselves at least once a minute.
constexpr uint64_t kRememberedTicks = 60;
// The server for nodes takes a second to link to a main server that has restarted.
constexpr bus::Duration kRepeatInterval = std::chrono::milliseconds(400);
constexpr int kRepeats = 6;

bus::LaneId id_of(const Lane& lane) {
  if (lane.kind == nullptr) return {"", "", "", "", lane.node};
  return {lane.kind->group, lane.kind->resource, lane.ns, lane.name, ""};
}

}  // namespace

bool publish_head(bus::Bus& bus, const bus::Subjects& subjects, const Lane& lane,
                  Revision revision) {
  flatbuffers::FlatBufferBuilder b(256);
  bus::LaneId id = id_of(lane);
  auto named = wire::CreateLaneDirect(
      b, id.group.c_str(), id.resource.empty() ? nullptr : id.resource.c_str(),
      id.ns.empty() ? nullptr : id.ns.c_str(), id.name.empty() ? nullptr : id.name.c_str(),
      id.node.empty() ? nullptr : id.node.c_str());
  b.Finish(wire::CreateHead(b, named, revision.value()));
  return bus.publish(subjects.head(id), {b.GetBufferPointer(), b.GetSize()});
}

Heads::Heads(bus::Ports ports, const bus::Subjects& subjects, State& state)
    : ports_(ports), subjects_(subjects), state_(state) {}

void Heads::start() {
  timer_ = ports_.clock.after(kHeadInterval, [this] { tick(); });
  returns_ = ports_.bus.subscribe(bus::Pattern::given(bus::member_returned(subjects_).str()),
                                  [this](const bus::Message&) { repeat(kRepeats); });
  states_ = ports_.bus.watch_state([this](bus::BusState state) {
    if (state == bus::BusState::kConnected && !(recent_.empty() && older_.empty()))
      repeat(kRepeats);
  });
}

void Heads::stop() {
  timer_.reset();
  repeat_timer_.reset();
  returns_.reset();
  states_.reset();
  recent_.clear();
  older_.clear();
}

void Heads::tick() {
  timer_ = ports_.clock.after(kHeadInterval, [this] { tick(); });
  if (++ticks_ % kRememberedTicks == 0) older_ = std::exchange(recent_, {});
  publish_moved();
}

void Heads::publish_moved() {
  for (const auto& [lane, revision] : state_.take_moved_lanes()) {
    if (publish_head(ports_.bus, subjects_, lane, revision)) ++sent_;
    bus::LaneId id = id_of(lane);
    older_.erase(id);
    recent_[std::move(id)] = {lane, revision};
  }
}

void Heads::repeat(int times) {
  if (times > 1)
    repeat_timer_ = ports_.clock.after(kRepeatInterval, [this, times] { repeat(times - 1); });
  publish_moved();  // an outdated head would make its followers check the history
  for (const Published* heads : {&older_, &recent_}) {
    for (const auto& [id, head] : *heads) {
      if (publish_head(ports_.bus, subjects_, head.first, head.second)) ++sent_;
    }
  }
}

}  // namespace kubus::store
