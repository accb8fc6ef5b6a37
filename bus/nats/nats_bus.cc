#include "bus/nats/nats_bus.h"

#include <nats/nats.h>
#include <openssl/crypto.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <map>
#include <mutex>
#include <optional>

#include "bus/nats/authorities.h"
#include "bus/nats/gate.h"
#include "bus/nats/inbox.h"
#include "bus/nats/login.h"
#include "bus/nats/message_bin.h"
#include "bus/nats/silent_peer.h"
#include "bus/nats/spare_reader.h"
#include "bus/nats/spin_guard.h"
#include "bus/nats/tls_io.h"
#include "bus/overtaking.h"
#include "schemas/lib/base/backoff.h"

namespace kubus::bus {
namespace {

constexpr auto kFirstRetry = std::chrono::milliseconds(20);
constexpr auto kLongestRetry = std::chrono::seconds(2);
// During the first minute of an outage attempts begin this often, so that its end is noticed soon.
constexpr auto kLongestEarlyRetry = std::chrono::milliseconds(400);
constexpr auto kEarlyOutage = std::chrono::minutes(1);
constexpr int kConnectMs = 2000;
constexpr int kPingMs = 10'000;
// With several servers: two unanswered pings move the client to the next.
constexpr int kFailoverPingMs = 1500;
constexpr auto kCheckServersEvery = std::chrono::seconds(5);
constexpr size_t kUnknownMaxPayload = 1 << 20;
constexpr int kIoBytes = 128 << 10;
constexpr int kMaxReads = 64;  // of that size, before the loop does something else
// Limits the unsent bytes while the server doesn't read. Beyond it publish() returns false.
constexpr int kMaxUnwritten = 64 << 20;
constexpr size_t kMaxDirect = 8;  // subscriptions: each is checked after every read

// A thread of libnats frees a closed connection, possibly while the process exits. That crashes if
// OpenSSL has cleaned up by then. Only the first call of OpenSSL can prevent that.
[[gnu::constructor(101)]] void keep_openssl_at_exit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

// Its threads inherit the policy, with which they don't preempt the thread that wakes them. The one
// that frees messages would otherwise do so twice for each message.
void open_libnats() {
  const sched_param none{};
  bool changed =
      ::sched_getscheduler(0) == SCHED_OTHER && ::sched_setscheduler(0, SCHED_BATCH, &none) == 0;
  nats_Open(-1);
  if (changed) ::sched_setscheduler(0, SCHED_OTHER, &none);
}

void use_one_delivery_thread() {
  // One delivery thread for all subscriptions keeps messages in order of arrival. Heads rely on
  // that.
  static const bool once = [] {
    open_libnats();
    nats_SetMessageDeliveryPoolSize(1);
    return true;
  }();
  (void)once;
}

// The argument of a libnats callback; freed when libnats reports the end of the subscription.
struct Hook {
  std::shared_ptr<Inbox> inbox;
  uint64_t subscription;
  uint64_t connection;
};

void on_message(natsConnection*, natsSubscription*, natsMsg* message, void* closure) {
  auto* hook = static_cast<Hook*>(closure);
  hook->inbox->push({hook->subscription, hook->connection, message});
}
void on_complete(void* closure) {
  delete static_cast<Hook*>(closure);
}

}  // namespace

struct NatsBus::Impl : std::enable_shared_from_this<NatsBus::Impl> {
  Impl(NatsOptions o, Gate::Post post, WatchSocket watch_socket, Clock& c, Random& r, Log& l,
       Workers& w)
      : options(std::move(o)),
        watch(std::move(watch_socket)),
        clock(c),
        random(r),
        log(l),
        workers(w),
        gate(std::make_shared<Gate>(std::move(post))) {}

  std::function<void(const std::string&)> on_refusal;

  struct Entry {
    Pattern pattern;
    std::shared_ptr<Handler> handler;
    natsSubscription* nats = nullptr;
  };

  // What a connection's callbacks find by its number.
  struct Link {
    std::weak_ptr<Impl> impl;
    std::shared_ptr<Inbox> inbox;
    std::shared_ptr<Gate> gate;
    uint64_t number = 0;
    // A duplicate of the socket for the loop, because libnats closes its own at any time.
    std::atomic<int> descriptor = -1;
    natsSock socket = -1;  // the one of libnats

    Link(std::weak_ptr<Impl> i, std::shared_ptr<Inbox> in, std::shared_ptr<Gate> g)
        : impl(std::move(i)), inbox(std::move(in)), gate(std::move(g)) {}
    ~Link() { close_descriptor(); }
    void close_descriptor() {
      int d = descriptor.exchange(-1);
      if (d >= 0) ::close(d);
    }
  };

  void connect();
  void on_connect(natsStatus status, natsConnection* c, uint64_t attempt);
  void on_flushed(natsStatus status, uint64_t attempt);
  void connect_failed(natsStatus status);
  void watch_login(const std::shared_ptr<SpinGuard>& guard);
  void drop_connection();
  void on_closed(uint64_t number);
  void schedule_retry();
  void update_servers();
  void await_more_servers();
  bool on_loop() const { return options.ca_file.empty(); }
  const std::string& server() const { return options.servers[turn % options.servers.size()]; }
  void read_socket();
  void start_spare_reader();
  void write_socket();
  void bind(uint64_t id, Entry& entry);
  void release(Entry& entry);
  void drain();
  void drain_direct();
  void deliver(uint64_t subscription, natsMsg* received);
  void tell(BusState state);
  void shut();
  natsStatus make_options(Login& login, natsOptions** out) const;
  void retire();

  NatsOptions options;
  WatchSocket watch;
  Clock& clock;
  Random& random;
  Log& log;
  Workers& workers;
  std::shared_ptr<Inbox> inbox;
  std::shared_ptr<MessageBin> bin = std::make_shared<MessageBin>();
  std::shared_ptr<natsConnection> connection;  // shared with a worker that flushes
  std::shared_ptr<Link> link;
  std::unique_ptr<SocketWatch> socket;
  std::mutex reading;  // held by the loop or the spare reader while it reads the socket
  std::unique_ptr<SpareReader> spare_reader;
  int watched = -1;     // the socket's descriptor
  uint64_t number = 0;  // of the current connection or attempt
  std::shared_ptr<Gate> gate;
  size_t turn = static_cast<uint32_t>(random.next());  // spreads the clients over the servers
  Login::Way way = Login::first_way(options);
  bool up = false, over = false;
  Duration retry = kFirstRetry;
  std::optional<Instant> lost_at;  // not set before the first loss, and after a refused login
  Instant attempt_began;
  std::unique_ptr<Timer> retry_timer, login_timer;
  std::map<uint64_t, Entry> entries;
  std::vector<uint64_t> direct;  // of `entries`: those that bypass the delivery thread
  std::map<uint64_t, std::shared_ptr<StateHandler>> watchers;
  uint64_t next_id = 1;
  std::string last_problem;
};

namespace {

class Handle : public Subscription {
 public:
  explicit Handle(std::function<void()> end) : end_(std::move(end)) {}
  ~Handle() override { end_(); }

 private:
  std::function<void()> end_;
};

template <class Link>
void on_nats_closed(natsConnection*, void* closure) {
  auto link = Numbered<Link>::find(closure);
  if (!link) return;
  link->gate->post([impl = link->impl, number = link->number] {
    if (auto self = impl.lock()) self->on_closed(number);
  });
}

template <class Link>
void on_nats_error(natsConnection* connection, natsSubscription*, natsStatus status,
                   void* closure) {
  auto link = Numbered<Link>::find(closure);
  if (!link) return;
  if (status == NATS_SLOW_CONSUMER) return link->inbox->note_loss();
  const char* text = nullptr;
  natsConnection_GetLastError(connection, &text);
  std::string line =
      std::string("bus: ") + natsStatus_GetText(status) + (text ? std::string(": ") + text : "");
  link->gate->post([impl = link->impl, line, status] {
    auto self = impl.lock();
    if (!self) return;
    self->log.warn(line);
    if (status == NATS_NOT_PERMITTED && self->on_refusal) self->on_refusal(line);
  });
}

// ---- the event loop for libnats; `link` is a number ----

template <class Link>
natsStatus on_attach(void** data, void* link, natsConnection*, natsSock socket) {
  *data = link;
  auto found = Numbered<Link>::find(link);
  if (!found) return NATS_ERR;
  found->close_descriptor();
  found->socket = socket;
  found->descriptor = ::dup(socket);
  return found->descriptor >= 0 ? NATS_OK : NATS_IO_ERROR;
}
template <class Link>
natsStatus on_write_wanted(void* link, bool wanted) {
  auto found = wanted ? Numbered<Link>::find(link) : nullptr;
  if (!found) return NATS_OK;
  found->gate->post([impl = found->impl, number = found->number] {
    auto self = impl.lock();
    if (self && self->number == number) self->write_socket();
  });
  return NATS_OK;
}
// The socket is always watched for reading until the connection ends; newer versions of libnats
// then leave closing it to us.
template <class Link>
natsStatus on_read_wanted([[maybe_unused]] void* link, [[maybe_unused]] bool wanted) {
#ifdef KUBUS_NATS_CLOSE_EVENT
  auto found = wanted ? nullptr : Numbered<Link>::find(link);
  if (found) natsConnection_ProcessCloseEvent(&found->socket);
#endif
  return NATS_OK;
}
natsStatus on_detach(void*) {
  return NATS_OK;
}

}  // namespace

natsStatus NatsBus::Impl::make_options(Login& login, natsOptions** out) const {
  void* link_number = Numbered<Link>::as_pointer(number);
  natsStatus s = natsOptions_Create(out);
  auto set = [&](natsStatus result) {
    if (s == NATS_OK) s = result;
  };
  set(login.configure(*out, options, server()));
  set(natsOptions_SetName(*out, options.name.c_str()));
  set(natsOptions_SetAllowReconnect(*out, false));
  set(natsOptions_SetTimeout(*out, kConnectMs));
  set(natsOptions_SetPingInterval(*out, options.servers.size() > 1 ? kFailoverPingMs : kPingMs));
  set(natsOptions_SetSendAsap(*out, true));
  set(natsOptions_SetIOBufSize(*out, kIoBytes));
  if (on_loop()) {
    set(natsOptions_SetEventLoop(*out, link_number, on_attach<Link>, on_read_wanted<Link>,
                                 on_write_wanted<Link>, on_detach));
  }
  set(natsOptions_UseGlobalMessageDelivery(*out, true));
  set(natsOptions_SetMaxPendingMsgs(*out, 2'000'000));
  set(natsOptions_SetClosedCB(*out, on_nats_closed<Link>, link_number));
  set(natsOptions_SetErrorHandler(*out, on_nats_error<Link>, link_number));
  if (!options.ca_file.empty()) {
    set(trust_only(*out, options.ca_file));
    set(share_tls_between_threads(*out));
  }
  if (!options.cert_file.empty()) {
    set(natsOptions_LoadCertificatesChain(*out, options.cert_file.c_str(),
                                          options.key_file.c_str()));
  }
  return s;
}

void NatsBus::Impl::connect() {
  if (over) return;
  if (number) update_servers();
  attempt_began = clock.now();
  retire();
  link = std::make_shared<Link>(weak_from_this(), inbox, gate);
  link->number = number = Numbered<Link>::add(link);
  struct Attempt {
    natsStatus status = NATS_ERR;
    natsConnection* connection = nullptr;
  };
  auto attempt = std::make_shared<Attempt>();
  natsOptions* made = nullptr;
  auto login = std::make_shared<Login>(options, way);
  natsStatus prepared = make_options(*login, &made);
  std::shared_ptr<natsOptions> nats_options(made, natsOptions_Destroy);  // the job may never run
  auto guard = std::make_shared<SpinGuard>();
  watch_login(guard);
  workers.run(
      "bus-connect",
      [attempt, nats_options, login, guard, prepared] {
        guard->begin();
        attempt->status =
            prepared == NATS_OK ? log_in(nats_options.get(), &attempt->connection) : prepared;
        guard->end();
        if (attempt->status == NATS_OK) end_when_silent(attempt->connection);
      },
      [self = shared_from_this(), attempt, mine = number] {
        self->on_connect(attempt->status, attempt->connection, mine);
      });
}

void NatsBus::Impl::watch_login(const std::shared_ptr<SpinGuard>& guard) {
  if (guard->spins()) {
    log.error("bus: libnats hangs in a login at " + server() + "; exiting");
    std::_Exit(EXIT_FAILURE);
  }
  login_timer =
      clock.after(std::chrono::milliseconds(kConnectMs), [this, guard] { watch_login(guard); });
}

// Detaches the previous connection or attempt: its callbacks no longer find this bus.
void NatsBus::Impl::retire() {
  if (number) Numbered<Link>::remove(number);
}

void NatsBus::Impl::on_connect(natsStatus status, natsConnection* c, uint64_t attempt) {
  std::shared_ptr<natsConnection> fresh(c, natsConnection_Destroy);
  if (over || attempt != number) return;
  login_timer.reset();
  if (status != NATS_OK) return connect_failed(status);
  connection = std::move(fresh);
  int descriptor = link->descriptor.exchange(-1);
  if (descriptor >= 0) {
    // The watch ends before the connection does.
    socket = watch(descriptor, [this] { read_socket(); });
    watched = descriptor;
    start_spare_reader();
    write_socket();  // sends what was published before the socket was watched
  }
  for (auto& [id, entry] : entries) bind(id, entry);
  // Connected means that the server knows the subscriptions: it does once it answers a ping.
  auto result = std::make_shared<natsStatus>(NATS_ERR);
  workers.run(
      "bus-connect",
      [result, shared = connection] {
        *result = natsConnection_FlushTimeout(shared.get(), kConnectMs);
      },
      [self = shared_from_this(), result, attempt] { self->on_flushed(*result, attempt); });
}

void NatsBus::Impl::on_flushed(natsStatus status, uint64_t attempt) {
  if (over || attempt != number) return;
  // If the connection closed before it was up, its callback was ignored.
  if (status == NATS_OK && natsConnection_IsClosed(connection.get())) {
    status = NATS_CONNECTION_CLOSED;
  }
  if (status != NATS_OK) {
    drop_connection();
    return connect_failed(status);
  }
  up = true;
  retry = kFirstRetry;
  last_problem.clear();
  if (!on_loop() && options.servers.size() == 1) await_more_servers();
  tell(BusState::kConnected);
  drain();
}

void NatsBus::Impl::connect_failed(natsStatus status) {
  if (auto next = Login::next_way(way, status)) {
    way = *next;
    return connect();
  }
  std::string problem = natsStatus_GetText(status);
  if (problem != last_problem) {
    log.warn("bus: cannot connect to " + server() + ": " + problem + "; retrying");
  }
  last_problem = problem;
  if (status == NATS_CONNECTION_AUTH_FAILED) lost_at.reset();
  schedule_retry();
}

void NatsBus::Impl::drop_connection() {
  spare_reader.reset();
  for (auto& [id, entry] : entries) release(entry);
  // Closing waits until everything is written, which needs this loop: write first.
  write_socket();
  socket.reset();
  watched = -1;
  if (connection) natsConnection_Close(connection.get());
  connection.reset();
}

void NatsBus::Impl::on_closed(uint64_t which) {
  if (over || which != number || !up) return;
  up = false;
  lost_at = attempt_began = clock.now();
  drop_connection();
  log.warn("bus: the connection was lost; reconnecting");
  tell(BusState::kDisconnected);
  schedule_retry();
}

void NatsBus::Impl::update_servers() {
  auto current = options.current_servers ? options.current_servers() : options.servers;
  if (!current.empty()) options.servers = std::move(current);
}

// A connection keeps its interval of pings, so it is replaced once there are further servers.
void NatsBus::Impl::await_more_servers() {
  retry_timer = clock.after(kCheckServersEvery, [this] {
    update_servers();
    if (options.servers.size() == 1) return await_more_servers();
    on_closed(number);
  });
}

void NatsBus::Impl::schedule_retry() {
  ++turn;
  way = Login::first_way(options);
  bool early = lost_at && clock.now() - *lost_at < kEarlyOutage;
  Duration wait = early ? std::min<Duration>(retry, kLongestEarlyRetry) : retry;
  wait += Duration(static_cast<int64_t>(random.below(static_cast<uint64_t>(wait.count()) / 2 + 1)));
  if (early) wait -= std::min<Duration>(wait, clock.now() - attempt_began);
  retry_timer = clock.after(wait, [this] { connect(); });
  retry = backoff_delay(retry, kLongestRetry, 1);
}

// Reads what has arrived, because requests that stay in the socket can't be served in a fair order.
void NatsBus::Impl::read_socket() {
  auto keep = shared_from_this();
  auto held = connection;
  std::unique_lock alone(reading);
  // The delivery thread waits until all is read, instead of being woken for each message.
  auto waits = inbox->hold();
  for (int i = 0; i < kMaxReads && held == connection; ++i) {
    natsConnection_ProcessReadEvent(held.get());
    if (unread_bytes(watched) == 0) break;
  }
  waits.unlock();
  alone.unlock();
  if (spare_reader) spare_reader->note_turn();
  drain_direct();
}

void NatsBus::Impl::start_spare_reader() {
  auto read = [this, c = connection.get(), descriptor = watched] {
    std::lock_guard alone(reading);
    int bytes = std::min(unread_bytes(descriptor), kIoBytes);
    natsConnection_ProcessReadEvent(c);
    return static_cast<size_t>(bytes);
  };
  auto wake_loop = [gate = gate, weak = weak_from_this()] {
    gate->post([weak] {
      auto self = weak.lock();
      if (!self || !self->spare_reader) return;
      self->spare_reader->note_turn();
      self->drain_direct();
    });
  };
  spare_reader = std::make_unique<SpareReader>(watched, read, wake_loop);
}

void NatsBus::Impl::write_socket() {
  if (!connection || !socket) return;
  auto held = connection;
  if (natsConnection_Buffered(held.get()) <= 0)
    return;  // libnats treats writing nothing as the end of the connection
  natsConnection_ProcessWriteEvent(held.get());
  if (socket && natsConnection_Buffered(held.get()) > 0) {
    socket->when_writable([this] { write_socket(); });
  }
}

void NatsBus::Impl::bind(uint64_t id, Entry& entry) {
  const char* pattern = entry.pattern.str().c_str();
  bool is_direct = std::find(direct.begin(), direct.end(), id) != direct.end();
  auto* hook = is_direct ? nullptr : new Hook{inbox, id, number};
  natsStatus s = is_direct ? natsConnection_SubscribeSync(&entry.nats, connection.get(), pattern)
                           : natsConnection_Subscribe(&entry.nats, connection.get(), pattern,
                                                      on_message, hook);
  if (s != NATS_OK) {
    delete hook;
    entry.nats = nullptr;
    log.error("bus: cannot subscribe to " + entry.pattern.str() + ": " + natsStatus_GetText(s));
    return;
  }
  if (hook) natsSubscription_SetOnCompleteCB(entry.nats, on_complete, hook);
  natsSubscription_SetPendingLimits(entry.nats, -1, -1);
}

void NatsBus::Impl::release(Entry& entry) {
  if (entry.nats) natsSubscription_Destroy(std::exchange(entry.nats, nullptr));
}

void NatsBus::Impl::drain() {
  if (!up) return;  // messages wait until kConnected has been reported
  bool lossy = false;
  std::deque<Inbox::Item> items = inbox->take(&lossy);
  // The spare reader may have read earlier requests and replies, and not woken the loop yet.
  drain_direct();
  for (const Inbox::Item& item : items) {
    item.connection == number ? deliver(item.subscription, item.message) : bin->add(item.message);
  }
  if (lossy && !over) {
    log.warn("bus: messages were dropped: this process is too slow");
    tell(BusState::kLossy);
  }
}

void NatsBus::Impl::drain_direct() {
  for (uint64_t id : std::vector(direct)) {
    while (up) {
      auto found = entries.find(id);  // a handler may end any subscription
      natsSubscription* source = found == entries.end() ? nullptr : found->second.nats;
      int waiting = 0;
      natsMsg* message = nullptr;
      if (!source || natsSubscription_GetPending(source, &waiting, nullptr) != NATS_OK) break;
      if (waiting == 0) break;
      natsStatus s = natsSubscription_NextMsg(&message, source, 0);
      // libnats drops the server's notice that nobody listens; other subscriptions receive it.
      if (s == NATS_NO_RESPONDERS)
        s = natsMsg_Create(&message, found->second.pattern.str().c_str(), nullptr, nullptr, 0);
      if (s != NATS_OK) break;
      deliver(id, message);
    }
  }
}

// Takes ownership of the message.
void NatsBus::Impl::deliver(uint64_t subscription, natsMsg* received) {
  auto found = entries.find(subscription);
  if (over || found == entries.end()) return bin->add(received);
  const char* reply = natsMsg_GetReply(received);
  ByteView data(reinterpret_cast<const uint8_t*>(natsMsg_GetData(received)),
                static_cast<size_t>(natsMsg_GetDataLength(received)));
  // libnats puts the data right behind the subject, and FlatBuffers must be aligned.
  Message message{natsMsg_GetSubject(received), reply ? reply : "", Payload::copy_of(data)};
  bin->add(received);
  auto handler = found->second.handler;
  (*handler)(std::move(message));
}

void NatsBus::Impl::tell(BusState state) {
  auto copy = watchers;
  for (auto& [id, handler] : copy) {
    if (watchers.count(id)) (*handler)(state);
  }
}

void NatsBus::Impl::shut() {
  over = true;
  gate->shut();
  retry_timer.reset();
  login_timer.reset();
  drop_connection();
  retire();
  entries.clear();
  watchers.clear();
  up = false;
}

NatsBus::NatsBus(NatsOptions options, std::function<void(std::function<void()>)> post,
                 WatchSocket watch, Clock& clock, Random& random, Log& log, Workers& workers)
    : impl_(std::make_shared<Impl>(std::move(options), std::move(post), std::move(watch), clock,
                                   random, log, workers)) {
  use_one_delivery_thread();
  std::weak_ptr<Impl> weak = impl_;
  auto gate = impl_->gate;
  impl_->inbox = std::make_shared<Inbox>(impl_->options.most_waiting,
                                         impl_->options.most_waiting_bytes, [weak, gate] {
                                           gate->post([weak] {
                                             if (auto self = weak.lock()) self->drain();
                                           });
                                         });
  impl_->connect();
}

NatsBus::~NatsBus() {
  impl_->shut();
}

bool NatsBus::publish(const Subject& subject, ByteView payload, const Subject* reply) {
  if (!impl_->up || payload.size() > max_payload()) return false;
  const void* data = payload.data();
  int size = static_cast<int>(payload.size());
  natsConnection* c = impl_->connection.get();
  if (natsConnection_Buffered(c) > kMaxUnwritten) return false;
  natsStatus s = reply ? natsConnection_PublishRequest(c, subject.str().c_str(),
                                                       reply->str().c_str(), data, size)
                       : natsConnection_Publish(c, subject.str().c_str(), data, size);
  return s == NATS_OK;
}

bool NatsBus::publish_with_header(const Subject& subject, ByteView payload, const Subject& reply,
                                  const std::string& name, const std::string& value) {
  if (!impl_->up || payload.size() > max_payload()) return false;
  natsConnection* c = impl_->connection.get();
  if (natsConnection_Buffered(c) > kMaxUnwritten) return false;
  natsMsg* message = nullptr;
  natsStatus s = natsMsg_Create(&message, subject.str().c_str(), reply.str().c_str(),
                                reinterpret_cast<const char*>(payload.data()),
                                static_cast<int>(payload.size()));
  if (s == NATS_OK) s = natsMsgHeader_Set(message, name.c_str(), value.c_str());
  if (s == NATS_OK) s = natsConnection_PublishMsg(c, message);
  natsMsg_Destroy(message);
  return s == NATS_OK;
}

std::unique_ptr<Subscription> NatsBus::subscribe(const Pattern& pattern, Handler handler) {
  uint64_t id = impl_->next_id++;
  auto [it, fresh] = impl_->entries.emplace(
      id, Impl::Entry{pattern, std::make_shared<Handler>(std::move(handler)), nullptr});
  if (impl_->on_loop() && may_overtake(pattern.str()) && impl_->direct.size() < kMaxDirect)
    impl_->direct.push_back(id);
  if (impl_->connection) impl_->bind(id, it->second);
  return std::make_unique<Handle>([weak = std::weak_ptr<Impl>(impl_), id] {
    auto self = weak.lock();
    if (!self) return;
    auto found = self->entries.find(id);
    if (found == self->entries.end()) return;
    self->release(found->second);
    self->entries.erase(found);
    std::erase(self->direct, id);
  });
}

std::unique_ptr<Subscription> NatsBus::watch_state(StateHandler handler) {
  uint64_t id = impl_->next_id++;
  auto shared = std::make_shared<StateHandler>(std::move(handler));
  impl_->watchers.emplace(id, shared);
  (*shared)(impl_->up ? BusState::kConnected : BusState::kDisconnected);
  return std::make_unique<Handle>([weak = std::weak_ptr<Impl>(impl_), id] {
    if (auto self = weak.lock()) self->watchers.erase(id);
  });
}

void NatsBus::on_refusal(std::function<void(const std::string&)> f) {
  impl_->on_refusal = std::move(f);
}

bool NatsBus::login_refused() const {
  return impl_->last_problem == natsStatus_GetText(NATS_CONNECTION_AUTH_FAILED);
}

bool NatsBus::connected() const {
  return impl_->up;
}

size_t NatsBus::max_payload() const {
  if (!impl_->up) return kUnknownMaxPayload;
  return static_cast<size_t>(natsConnection_GetMaxPayload(impl_->connection.get()));
}

}  // namespace kubus::bus
