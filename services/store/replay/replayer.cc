#include "services/store/replay/replayer.h"

#include "bus/replay_subjects.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/executor/publish.h"
#include "services/store/heads/heads.h"
#include "services/store/replay/read_only.h"
#include "services/store/replay/state_source.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kHeadsEvery = std::chrono::seconds(1);
// For a gateway or a feed that starts later.
constexpr bus::Duration kClockEvery = std::chrono::milliseconds(200);
constexpr int64_t kReplayedSecond = 1'000'000'000;

Published published_of(const kit::EventView& event, const State& state) {
  Published p;
  p.revision = event.revision();
  p.type = static_cast<ChangeType>(event->type());
  p.kind = event.kind();
  p.ns = text_of(event->namespace_());
  p.name = text_of(event->name());
  p.node = text_of(event->node());
  p.event = event.payload();
  p.notices = state.notices_of(p.revision);
  return p;
}

bool has_own_bus(const ReplayerOptions& options) {
  return options.home == bus::Subjects::replay(options.name);
}

}  // namespace

Result<std::unique_ptr<Replayer>> Replayer::open(bus::Ports ports, ReplayerOptions options,
                                                 std::unique_ptr<State> state, OnEnd on_end) {
  auto allocator = ClusterAllocator::make(Ranges(), ports.random);
  if (!allocator) return allocator.error();
  replay::PlayerOptions& play = options.play;
  // There is nothing to read before the first change.
  play.to = std::max(play.to, Revision(1));
  play.from = options.standing ? play.to : std::clamp(play.from, Revision(1), play.to);
  for (Revision end : {play.to, play.from}) {
    if (Status s = state->pin_readers(end); !s) return s.error();
  }
  std::unique_ptr<Replayer> out(new Replayer(ports, std::move(options), std::move(state),
                                             *std::move(allocator), std::move(on_end)));
  out->serve();
  return out;
}

Replayer::Replayer(bus::Ports ports, ReplayerOptions options, std::unique_ptr<State> state,
                   std::unique_ptr<ClusterAllocator> allocator, OnEnd on_end)
    : clock_(ports),
      ports_(clock_.ports()),
      options_(std::move(options)),
      subjects_(bus::Subjects::replay(options_.name)),
      on_end_(std::move(on_end)),
      state_(std::move(state)),
      roles_(ports.kinds, &credentials_),
      rights_(ports, has_own_bus(options_) ? ClusterName() : options_.home, options_.may),
      authorizer_(read_only(create_authorizer_with(
                                roles_, [this](std::string_view user) { return rights_.of(user); }),
                            options_.file)),
      allocator_(std::move(allocator)),
      replier_(ports.bus, ports.log) {
  intake_ = std::make_unique<Intake>(
      ports_, subjects_, replier_, options_.queues,
      [this](std::string_view actor) { return authorizer_->may_impersonate(actor); },
      [this] { executor_->wake(); });
  Environment env{ports_, *state_, *authorizer_, roles_, *allocator_, ""};
  env.recorded = options_.recorded;
  executor_ = std::make_unique<Executor>(std::move(env), subjects_, intake_->queues(), replier_,
                                         options_.executor);
  source_ = std::make_unique<StateSource>(*state_, ports_.kinds);
}

Replayer::~Replayer() = default;

void Replayer::serve() {
  requests_ =
      ports_.bus.subscribe(subjects_.all_api(), [this](const bus::Message& m) { on_request(m); });
  if (options_.waits) {
    options_.play.paused = true;
    follower_wait_ = std::make_unique<FollowerWait>(ports_.clock, options_.play.to,
                                                    [this] { player_->resume(); });
  }
  player_ = std::make_unique<replay::Player>(
      ports_.clock, *source_, options_.play,
      [this](const kit::EventView& event) { return publish(event); },
      [this](Revision position) { on_seek(position); },
      [this](Status status) { on_end(std::move(status)); });
  control_ =
      std::make_unique<replay::Control>(ports_, options_.home, options_.name, *player_, *source_);
  if (options_.standing) return;
  on_heads_timeout();
  move_clock_to(options_.play.from);
  on_clock_timeout();
}

void Replayer::on_request(const bus::Message& message) {
  auto subject = subjects_.parse_api(message.subject);
  if (subject && !outside_user(subject->actor).empty()) {
    // The program repeats an unanswered request, but would take a refusal as final.
    if (!rights_.known()) return;
    if (follower_wait_) follower_wait_->on_request(message.payload.view());
  }
  intake_->on_message(message);
}

// Moves readers to the event before it is published.
bool Replayer::publish(const kit::EventView& event) {
  if (!ports_.bus.connected()) return false;
  Published change = published_of(event, *state_);
  if (Status s = state_->pin_readers(change.revision); !s) return false;
  if (int64_t seconds = event->time() / kReplayedSecond; seconds != clock_.past_seconds())
    clock_.publish(subjects_, seconds);
  executor_->wake();
  if (change.kind == nullptr) return true;  // the kind no longer exists, so it has no followers
  touch(change);
  return publish_change(ports_.bus, subjects_, change).refused == 0;
}

// Followers that are ahead of the new position find out by the heads, and list again.
void Replayer::on_seek(Revision position) {
  if (Status s = state_->pin_readers(std::max(position, Revision(1))); !s)
    ports_.log.error(s.error().message);
  executor_->wake();
  move_clock_to(position);
  moved_.clear();
  View view = state_->committed();
  publish_head(ports_.bus, subjects_, Lane(), view.revision());
  for (const Lane& lane : state_->all_lanes()) {
    if (lane.kind == nullptr && lane.node.empty()) continue;
    publish_head(ports_.bus, subjects_, lane, view.head(lane));
  }
}

void Replayer::on_end(Status status) {
  if (status) {
    (void)state_->pin_readers(options_.play.to);
    executor_->wake();
  }
  if (!options_.standing) tell_heads();
  if (on_end_) on_end_(std::move(status));
}

// ---- the replayed time ----

int64_t Replayer::now_ns() const {
  const bool is_at_end = options_.standing || player_->state().ended;
  return is_at_end ? options_.file.time_ns : (clock_.past_seconds() + 1) * kReplayedSecond;
}

void Replayer::move_clock_to(Revision position) {
  // The event of the oldest readable revision may be compacted; then the next one has to do.
  for (Revision after : {Revision(std::max<uint64_t>(position.value(), 1) - 1), position}) {
    auto page = state_->unpinned().events_after(Lane(), after);
    if (!page || page->events.empty()) continue;
    if (auto event = kit::EventView::from(page->events.front(), ports_.kinds))
      return clock_.publish(subjects_, event->event().time() / kReplayedSecond);
  }
}

void Replayer::on_clock_timeout() {
  clock_.publish(subjects_, clock_.past_seconds());
  // A player that has failed ends before `to`. An empty range ends before anybody follows it.
  replay::PlayState play = player_->state();
  if (play.ended && play.position == play.to && !(follower_wait_ && follower_wait_->waits()))
    ports_.bus.publish(bus::replay_end(subjects_), ByteView());
  clock_timer_ = ports_.clock.after(kClockEvery, [this] { on_clock_timeout(); });
}

// ---- heads ----

void Replayer::touch(const Published& change) {
  auto moved = [&](Lane lane) {
    std::string key = (lane.kind != nullptr ? lane.kind->qualified_resource() : "") + "\n" +
                      lane.ns + "\n" + lane.node;
    moved_[key] = {std::move(lane), change.revision};
  };
  moved(Lane());
  moved(Lane{change.kind, "", "", ""});
  if (!change.ns.empty()) moved(Lane{change.kind, std::string(change.ns), "", ""});
  if (!change.node.empty()) moved(Lane{nullptr, "", "", std::string(change.node)});
  for (const Published::Notice& n : change.notices) moved(Lane{nullptr, "", "", n.node});
}

void Replayer::tell_heads() {
  for (const auto& [key, head] : moved_)
    publish_head(ports_.bus, subjects_, head.first, head.second);
  moved_.clear();
}

void Replayer::on_heads_timeout() {
  tell_heads();
  heads_timer_ = ports_.clock.after(kHeadsEvery, [this] { on_heads_timeout(); });
}

}  // namespace kubus::store
