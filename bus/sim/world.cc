#include "bus/sim/world.h"

#include <algorithm>
#include <deque>
#include <unordered_map>

#include "bus/overtaking.h"
#include "bus/sim/loop.h"
#include "bus/sim/router.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::bus::sim {
namespace {

constexpr size_t kMaxPayload = (4 << 20) + (64 << 10);
constexpr size_t kUnknownMaxPayload =
    1 << 20;  // the default of bus/nats before the server reports its limit
constexpr int64_t kEpochNs = 1'700'000'000'000'000'000;

bool allowed(const std::vector<Pattern>& list, std::string_view subject) {
  return std::any_of(list.begin(), list.end(),
                     [&](const Pattern& p) { return p.matches(subject); });
}

class Ending : public Subscription {
 public:
  explicit Ending(std::function<void()> end) : end_(std::move(end)) {}
  ~Ending() override { end_(); }

 private:
  std::function<void()> end_;
};

}  // namespace

// The bus's side of a process's subscription. The router drops it when the subscription ends;
// deliveries that are under way then find it ended.
struct Listener {
  Host::Parts* to;
  std::shared_ptr<Bus::Handler> handler;
  bool overtakes = false;
  bool ended = false;
};

// Arrival times of the last messages from one host to another.
struct Arrivals {
  int64_t any = 0, overtaking = 0;
};

struct World::Impl {
  Impl(uint64_t seed, const schema::Registry& k) : random(seed), kinds(k) {}
  Duration between(Duration least, Duration most) {
    auto span = static_cast<uint64_t>(most.count() - least.count()) + 1;
    return least + Duration(static_cast<int64_t>(random.below(span)));
  }
  Duration latency() { return between(faults.latency_least, faults.latency_most); }
  bool strikes(unsigned per_thousand, const char* fault) {
    if (per_thousand == 0 || random.below(1000) >= per_thousand) return false;
    ++counts[fault];
    return true;
  }
  bool strikes_on(std::string_view subject) const {
    return faults.only.empty() || allowed(faults.only, subject);
  }
  bool heard() const { return tracing || listener; }
  void note(const std::string& line) {
    std::string whole = std::to_string(loop.now()) + " " + line;
    if (listener) listener(whole);
    if (tracing) trace += whole + "\n";
  }

  Loop loop;
  SeededRandom random;
  const schema::Registry& kinds;
  Faults faults;
  Router<std::shared_ptr<Listener>> router;
  std::vector<std::unique_ptr<Host>> hosts;
  uint64_t next_serial = 1;
  bool server_up = true;
  uint64_t server_life = 0;
  int64_t wall_offset = kEpochNs;
  std::map<std::string, size_t> counts;
  std::string trace;
  std::function<void(std::string_view)> listener;
  bool tracing = false;
};

// The ports of one host.
struct Host::Parts : Bus, Clock, Log, Workers {
  Parts(World& w, std::string n)
      : kinds(w.impl_->kinds),
        world(*w.impl_),
        name(std::move(n)),
        serial(world.next_serial++),
        random(world.random.next()) {
    up = world.server_up && world.faults.connect_most.count() == 0;
    if (!up && world.server_up) join_within(world.faults.connect_most);
  }

  schema::Registry kinds;

  // Bus
  bool publish(const Subject& subject, ByteView payload, const Subject* reply) override;
  std::unique_ptr<Subscription> subscribe(const Pattern& pattern, Handler handler) override;
  std::unique_ptr<Subscription> watch_state(StateHandler handler) override;
  bool connected() const override { return up; }
  size_t max_payload() const override { return up ? kMaxPayload : kUnknownMaxPayload; }
  void send_to(const std::shared_ptr<Listener>& listener,
               const std::shared_ptr<const Message>& message, bool may_stall);
  void deliver(const std::shared_ptr<Listener>& listener,
               const std::shared_ptr<const Message>& message);
  void hand_over(const std::shared_ptr<Listener>& listener,
                 const std::shared_ptr<const Message>& message);
  void tell(BusState state);

  // Connection
  void lose_connection();
  void join();  // unless a fault prevents it
  void join_within(Duration most);
  void join_soon() { join_within(world.faults.reconnect_most); }  // after a client's usual delay
  void notice_cut(uint64_t which);

  // Clock
  Instant now() const override {
    free_at = time() + clock_cost.count();
    return {time()};
  }
  int64_t wall_ns() const override { return world.wall_offset + wall_offset + time(); }
  std::unique_ptr<Timer> after(Duration delay, std::function<void()> f) override;

  // Log
  void write(Level level, std::string_view line) override {
    if (world.heard()) world.note(name + " logs " + std::string(line));
    if (level >= Level::kWarn) complaints.emplace_back(line);
  }

  // Workers
  void run(std::string_view lane, std::function<void()> job, std::function<void()> done) override;

  // The process's own time: ahead of the world's while a slow processor works.
  int64_t time() const { return std::max(free_at, world.loop.now()); }
  // Schedules `f` for the process's own time `at`.
  void schedule_at(int64_t at, Loop::Kind kind, std::function<void()> f) {
    world.loop.schedule(Duration(at - world.loop.now()), kind, std::move(f));
  }
  // Runs `task` on this process now, or when the process is no longer paused or busy.
  void on_loop(Loop::Task task);
  bool is_busy() const { return free_at > world.loop.now(); }
  bool must_wait() const { return is_paused || is_busy() || !backlog.empty(); }
  void add_to_backlog(Loop::Task task);
  void catch_up();
  void report_loss(const std::string& when);

  World::Impl& world;
  std::string name;
  uint64_t serial;
  SeededRandom random;
  bool up = true;  // connected, as far as the client knows
  bool unplugged = false, parted = false;
  Permissions permissions;
  std::map<uint64_t, std::shared_ptr<StateHandler>> watchers;
  std::unordered_map<uint64_t, Arrivals> arrivals;    // by receiver
  std::map<std::string, int64_t, std::less<>> lanes;  // the end of the last job of each lane
  std::map<std::string, Duration, std::less<>> slow_lanes;
  std::vector<std::string> complaints;
  bool is_paused = false;
  int64_t paused_at = 0;
  std::deque<Loop::Task> backlog;
  size_t waiting_messages = 0;
  bool lost_some = false;
  int64_t wall_offset = 0;
  Duration clock_cost{};
  mutable int64_t free_at = 0;  // when the processor has finished what it has started
  uint64_t cuts = 0, next_watcher = 1;
  Lifetime life;        // ends with the host
  Lifetime connection;  // ends with the connection
};

// ---- messages ----

bool Host::Parts::publish(const Subject& subject, ByteView payload, const Subject* reply) {
  if (!up || payload.size() > max_payload()) return false;
  if (!permissions.publish.empty() && !allowed(permissions.publish, subject.str())) {
    write(Level::kWarn, "bus: not permitted to publish on " + subject.str());
    return true;  // like the real server, which drops the message and reports it later
  }
  if (parted) return ++world.counts["lost in a cut"], true;
  auto receivers = world.router.receivers(subject.str());
  if (receivers.empty()) return true;
  auto message = std::make_shared<const Message>(
      Message{subject.str(), reply ? reply->str() : "", Payload::copy_of(payload)});
  bool breaks = world.strikes_on(message->subject);
  for (const auto& receiver : receivers) {
    Parts& to = *receiver.what->to;
    if (!to.up || to.parted) continue;
    if ((breaks && world.strikes(world.faults.drop, "drop")) ||
        (world.faults.lose && world.faults.lose(name, to.name, subject.str()))) {
      if (world.heard()) world.note("drop " + name + " -> " + to.name + " " + subject.str());
      continue;
    }
    send_to(receiver.what, message, breaks);
    if (breaks && world.strikes(world.faults.duplicate, "duplicate"))
      send_to(receiver.what, message, breaks);
  }
  return true;
}

void Host::Parts::send_to(const std::shared_ptr<Listener>& listener,
                          const std::shared_ptr<const Message>& message, bool may_stall) {
  Parts& to = *listener->to;
  Arrivals& before = arrivals[to.serial];
  int64_t& last = listener->overtakes ? before.overtaking : before.any;
  auto took = world.latency();
  if (may_stall && world.strikes(world.faults.slow, "slow"))
    took += world.between(Duration(0), world.faults.slow_most);
  last = std::max(last, time() + took.count());
  before.any = std::max(before.any, last);
  schedule_at(last, Loop::Kind::kWork, to.connection.bind([listener, message] {
    if (listener->ended) return;
    listener->to->deliver(listener, message);
  }));
}

void Host::Parts::deliver(const std::shared_ptr<Listener>& listener,
                          const std::shared_ptr<const Message>& message) {
  if (parted) return (void)++world.counts["lost in a cut"];
  if (must_wait()) {
    if (waiting_messages >= world.faults.pending_messages) return (void)(lost_some = true);
    ++waiting_messages;
    add_to_backlog(std::make_shared<std::function<void()>>(
        [this, watch = connection.watch(), listener, message] {
          --waiting_messages;
          if (!watch.ended() && !listener->ended) hand_over(listener, message);
        }));
    return;
  }
  hand_over(listener, message);
}

void Host::Parts::hand_over(const std::shared_ptr<Listener>& listener,
                            const std::shared_ptr<const Message>& message) {
  if (world.heard()) world.note("deliver " + name + " " + message->subject);
  auto handler = listener->handler;  // a copy, because it may end its own subscription
  (*handler)(*message);
}

std::unique_ptr<Subscription> Host::Parts::subscribe(const Pattern& pattern, Handler handler) {
  bool may = permissions.subscribe.empty() ||
             std::any_of(permissions.subscribe.begin(), permissions.subscribe.end(),
                         [&](const Pattern& p) {
                           return p.str() == pattern.str() || p.matches(pattern.str());
                         });
  if (!may) write(Level::kWarn, "bus: not permitted to subscribe to " + pattern.str());
  auto listener = std::make_shared<Listener>(
      Listener{this, std::make_shared<Handler>(std::move(handler)), may_overtake(pattern.str())});
  uint64_t number = world.next_serial++;
  if (may) world.router.add(pattern.str(), number, listener);
  return std::make_unique<Ending>([this, watch = life.watch(), listener, number, pattern] {
    listener->ended = true;
    if (!watch.ended()) world.router.remove(pattern.str(), number);
  });
}

// ---- the connection ----

std::unique_ptr<Subscription> Host::Parts::watch_state(StateHandler handler) {
  uint64_t id = next_watcher++;
  auto shared = std::make_shared<StateHandler>(std::move(handler));
  watchers.emplace(id, shared);
  (*shared)(up ? BusState::kConnected : BusState::kDisconnected);
  return std::make_unique<Ending>(life.bind([this, id] { watchers.erase(id); }));
}

void Host::Parts::tell(BusState state) {
  on_loop(std::make_shared<std::function<void()>>([this, state] {
    auto copy = watchers;
    for (auto& [id, handler] : copy) {
      if (watchers.count(id)) (*handler)(state);
    }
  }));
}

void Host::Parts::lose_connection() {
  connection.end_callbacks();
  if (!std::exchange(up, false)) return;
  ++world.counts["disconnect"];
  if (world.heard()) world.note(name + " disconnected");
  tell(BusState::kDisconnected);
}

void Host::Parts::join() {
  if (up || unplugged || parted || is_paused || !world.server_up) return;
  up = true;
  if (world.heard()) world.note(name + " connected");
  tell(BusState::kConnected);
}

void Host::Parts::join_within(Duration most) {
  auto wait = world.between(Duration(0), most);
  world.loop.schedule(wait, Loop::Kind::kTimer, life.bind([this] { join(); }));
}

void Host::Parts::notice_cut(uint64_t which) {
  if (parted && cuts == which) lose_connection();
}

// ---- time and work ----

void Host::Parts::on_loop(Loop::Task task) {
  if (must_wait()) return add_to_backlog(std::move(task));
  if (*task) std::exchange(*task, nullptr)();
}

void Host::Parts::add_to_backlog(Loop::Task task) {
  backlog.push_back(std::move(task));
  if (backlog.size() == 1 && !is_paused) catch_up();
}

// Runs one task of the backlog at a time, when the processor is free; new ones are added at its
// end.
void Host::Parts::catch_up() {
  schedule_at(time(), Loop::Kind::kWork, [this, watch = life.watch()] {
    if (watch.ended() || is_paused || backlog.empty()) return;
    if (is_busy()) return catch_up();
    Loop::Task task = backlog.front();
    if (*task) std::exchange(*task, nullptr)();
    if (watch.ended()) return;
    backlog.pop_front();
    if (!backlog.empty()) return catch_up();
    if (std::exchange(lost_some, false)) report_loss("while it was busy");
  });
}

void Host::Parts::report_loss(const std::string& when) {
  ++world.counts["overrun"];
  if (world.heard()) world.note(name + " missed messages " + when);
  tell(BusState::kLossy);
}

std::unique_ptr<Timer> Host::Parts::after(Duration delay, std::function<void()> f) {
  struct Pending : Timer {
    explicit Pending(Loop::Task t) : task(std::move(t)) {}
    ~Pending() override { *task = nullptr; }
    Loop::Task task;
  };
  // A timer without a delay counts as work, not as waiting.
  auto kind = delay.count() <= 0 ? Loop::Kind::kWork : Loop::Kind::kTimer;
  auto task = std::make_shared<std::function<void()>>(std::move(f));
  schedule_at(time() + std::max(delay, Duration(0)).count(), kind,
              life.bind([this, task] { on_loop(task); }));
  return std::make_unique<Pending>(std::move(task));
}

void Host::Parts::run(std::string_view lane, std::function<void()> job,
                      std::function<void()> done) {
  auto found = lanes.find(lane);
  if (found == lanes.end()) found = lanes.emplace(std::string(lane), 0).first;
  auto slow = slow_lanes.find(lane);
  Duration took = slow == slow_lanes.end() ? world.latency() : world.between({}, slow->second);
  found->second = std::max(found->second, time()) + took.count();
  auto task =
      std::make_shared<std::function<void()>>([job = std::move(job), done = std::move(done)] {
        job();
        done();
      });
  schedule_at(found->second, Loop::Kind::kWork, life.bind([this, task] { on_loop(task); }));
}

// ---- a host ----

Host::Host(World& world, std::string name)
    : name_(name), parts_(std::make_unique<Parts>(world, std::move(name))) {}
Host::~Host() = default;

Ports Host::ports() {
  return {*parts_, *parts_, parts_->random, *parts_, *parts_, parts_->kinds};
}

void Host::set_connected(bool connected) {
  parts_->unplugged = !connected;
  if (connected)
    parts_->join();
  else
    parts_->lose_connection();
}

void Host::overrun() {
  ++parts_->world.counts["overrun"];
  parts_->connection.end_callbacks();
  if (parts_->world.heard()) parts_->world.note(name_ + " overrun");
  parts_->tell(BusState::kLossy);
}

void Host::pause() {
  if (std::exchange(parts_->is_paused, true)) return;
  ++parts_->world.counts["pause"];
  if (parts_->world.heard()) parts_->world.note(name_ + " paused");
  parts_->paused_at = parts_->world.loop.now();
}

void Host::resume() {
  Parts& p = *parts_;
  if (!std::exchange(p.is_paused, false)) return;
  if (p.world.heard()) p.world.note(name_ + " resumed");
  bool lossy = std::exchange(p.lost_some, false);
  Duration length(p.world.loop.now() - p.paused_at);
  if (length >= p.world.faults.server_patience && p.up) {
    ++p.world.counts["given up by the server"];
    p.lose_connection();
  } else if (lossy && p.up) {
    p.report_loss("in its pause");
  }
  if (!p.up) p.join_soon();
  p.catch_up();
}

bool Host::paused() const {
  return parts_->is_paused;
}

void Host::cut(bool parted) {
  Parts& p = *parts_;
  if (std::exchange(p.parted, parted) == parted) return;
  if (p.world.heard()) p.world.note(name_ + (parted ? " cut off" : " joined again"));
  if (!parted) return p.up ? void() : p.join_soon();
  ++p.world.counts["cut"];
  uint64_t which = ++p.cuts;
  p.world.loop.schedule(p.world.faults.ping_patience, Loop::Kind::kTimer,
                        p.life.bind([&p, which] { p.notice_cut(which); }));
}

void Host::jump_wall_clock(Duration by) {
  ++parts_->world.counts["clock jump"];
  parts_->wall_offset += by.count();
}

void Host::slow_lane(std::string_view lane, Duration most) {
  auto& slow = parts_->slow_lanes;
  if (most.count() > 0) {
    ++parts_->world.counts["slow lane"];
    slow.insert_or_assign(std::string(lane), most);
  } else if (auto found = slow.find(lane); found != slow.end()) {
    slow.erase(found);
  }
}

void Host::set_clock_cost(Duration cost) {
  parts_->clock_cost = cost;
}

void Host::set_permissions(Permissions permissions) {
  parts_->permissions = std::move(permissions);
}
const std::vector<std::string>& Host::complaints() const {
  return parts_->complaints;
}

// ---- the world ----

World::World(uint64_t seed, const schema::Registry& kinds)
    : impl_(std::make_unique<Impl>(seed, kinds)) {}
World::~World() {
  impl_->loop.clear();
}

Host& World::add_host(const std::string& name) {
  impl_->hosts.push_back(std::unique_ptr<Host>(new Host(*this, name)));
  return *impl_->hosts.back();
}

void World::remove_host(Host& host) {
  uint64_t gone = host.parts_->serial;
  std::erase_if(impl_->hosts, [&](const auto& h) { return h.get() == &host; });
  for (auto& h : impl_->hosts) h->parts_->arrivals.erase(gone);
}

void World::run_for(Duration d) {
  int64_t end = impl_->loop.now() + d.count();
  while (impl_->loop.step(end)) {
  }
  impl_->loop.set_now(end);
}

bool World::run_until(const std::function<bool()>& done, Duration limit) {
  int64_t end = impl_->loop.now() + limit.count();
  while (!done()) {
    if (!impl_->loop.step(end)) return done();
  }
  return true;
}

bool World::settle(Duration limit) {
  int64_t end = impl_->loop.now() + limit.count();
  while (impl_->loop.work() > 0) {
    if (!impl_->loop.step(end)) return false;
  }
  return true;
}

void World::restart_server(Duration down) {
  Impl& w = *impl_;
  ++w.counts["server restart"];
  if (w.heard()) w.note("the server stops");
  w.server_up = false;
  uint64_t life = ++w.server_life;
  for (auto& host : w.hosts) host->parts_->lose_connection();
  w.loop.schedule(down, Loop::Kind::kTimer, [&w, life] {
    if (w.server_life != life) return;
    if (w.heard()) w.note("the server is back");
    w.server_up = true;
    for (auto& host : w.hosts) host->parts_->join_soon();
  });
}

Faults& World::faults() {
  return impl_->faults;
}
void World::jump_wall_clock(Duration by) {
  impl_->wall_offset += by.count();
}
int64_t World::now_ns() const {
  return impl_->loop.now();
}
Random& World::random() {
  return impl_->random;
}
const std::string& World::trace() const {
  return impl_->trace;
}
void World::keep_trace(bool on) {
  impl_->tracing = on;
}
void World::on_trace(std::function<void(std::string_view)> f) {
  impl_->listener = std::move(f);
}
const std::map<std::string, size_t>& World::counts() const {
  return impl_->counts;
}

}  // namespace kubus::bus::sim
