#include "services/gateway/watch/watcher.h"

#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/past_clock.h"
#include "bus/selections.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/kinds/guests/guests.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/watch/custom_events.h"

namespace kubus::gateway {
namespace {

constexpr auto kBookmarkEvery = std::chrono::seconds(60);
// The deletions of a kind's objects may arrive after the deletion of its definition.
constexpr auto kRetireAfter = std::chrono::seconds(1);
constexpr auto kRecheckEvery = std::chrono::seconds(10);
constexpr int kMaxSeconds = 3600;

class Watcher final : public Watch,
                      public WatchListener,
                      public std::enable_shared_from_this<Watcher> {
 public:
  Watcher(bus::Ports ports, kit::Client& client, Hub& hub, std::shared_ptr<Exchange> exchange,
          ResourcePath path, Format format, WatchFilter filter)
      : ports_(ports),
        client_(client),
        hub_(hub),
        exchange_(std::move(exchange)),
        path_(std::move(path)),
        format_(format),
        filter_(std::move(filter)) {}

  void start(Revision from, CustomObjects& custom) {
    const HttpRequest& r = exchange_->request();
    if (path_.kind->custom) {
      custom_ = std::make_shared<CustomEvents>(client_, custom, format_, converted_fields(r, path_),
                                               custom_handlers());
    }
    for_flannel_ = is_by_guest() && path_.kind->builtin_resource() == "nodes" &&
                   filter_.identity() == WatchFilter::Identity();
    bookmarks_ = r.query_flag("allowWatchBookmarks");
    send_initial_end_ = r.query_flag("sendInitialEvents");
    skip_initial_ = !send_initial_end_ && r.query.contains("sendInitialEvents");
    place_ = hub_.keep(shared_from_this());
    exchange_->on_gone([weak = weak_from_this()] {
      if (auto self = weak.lock()) self->end();
    });
    arm_timers();
    bool list_first = !from || send_initial_end_;
    if (list_first) return list("");
    position_ = from;
    authorize_and_catch_up();
  }

  void time_out() override {
    if (over_) return;
    begin_stream();
    // The client's next watch then needn't read the events that didn't concern this one.
    if (bookmarks_ && listening_) send_bookmark(position(), false);
    finish();
  }

  void retire(uint16_t number) override {
    if (over_ || number != path_.kind->number || std::exchange(retired_, true)) return;
    end_timer_ = ports_.clock.after(kRetireAfter, [this] { time_out(); });
  }

  void on_event(SharedEvent& event, WatchEventType type) override {
    if (!live_ || event.revision() <= position_) return;
    write_event(event, type);
    if (!holding_) disconnect_if_slow();
  }

  std::weak_ptr<WatchListener> hold() override {
    if (!live_ || std::exchange(holding_, true)) return {};
    return weak_from_this();
  }

  void release() override {
    if (over_) return;
    write_held();
    disconnect_if_slow();
  }

  void on_gap(Revision delivered) override {
    if (std::exchange(live_, false)) position_ = std::max(position_, delivered);
    pump();
  }

 private:
  const schema::KindInfo& stored_kind() const { return ports_.kinds.storage_version(*path_.kind); }

  CustomEvents::Handlers custom_handlers() {
    return {.event =
                [this](WatchEventType type, const Object& object) {
                  if (!over_) write_object_event(type, object);
                },
            .frame =
                [this](Payload frame) {
                  if (!over_) write(std::move(frame));
                },
            .drained =
                [this] {
                  if (!over_ && has_room()) on_room();
                },
            .failed =
                [this](const Error& error) {
                  if (!over_) fail(error);
                }};
  }

  wire::RequestT request(wire::Verb verb) const {
    wire::RequestT request;
    set_identity(exchange_->request(), &request);
    auto op = std::make_unique<wire::OperationT>();
    op->verb = verb;
    op->group = stored_kind().group;
    op->resource = stored_kind().resource;
    op->namespace_ = path_.ns;
    op->api_version = path_.kind->api_version();
    request.operations.push_back(std::move(op));
    return request;
  }

  wire::RequestT lane_request(wire::Verb verb) const {
    wire::RequestT r = request(verb);
    r.operations[0]->lane = std::make_unique<wire::LaneT>();
    wire::LaneT& lane = *r.operations[0]->lane;
    if (for_flannel_) {
      lane.node = bus::kNetworkSelection;
      return r;
    }
    lane.group = stored_kind().group;
    lane.resource = stored_kind().resource;
    lane.namespace_ = path_.ns;
    // Some clients may watch certain objects only.
    if (!path_.kind->namespaced || !path_.ns.empty()) lane.name = filter_.name();
    return r;
  }

  template <class F>
  void call(wire::RequestT request, F&& then) {
    client_.call(std::move(request), on_success(then));
  }

  template <class F>
  kit::Client::Done<kit::Answer> on_success(const F& then) {
    return [weak = weak_from_this(), then](Result<kit::Answer> answer) {
      auto self = weak.lock();
      if (!self || self->over_) return;
      Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      if (!s) return self->fail(s.error());
      then(*self, *answer);
    };
  }

  void list(const std::string& token) {
    wire::RequestT r = request(wire::Verb::List);
    const HttpRequest& http = exchange_->request();
    r.operations[0]->label_selector = http.query_value("labelSelector");
    r.operations[0]->field_selector = filter_.fields().str();
    r.operations[0]->continue_token = token;
    if (skip_initial_) r.operations[0]->limit = 1;  // only its revision is needed
    if (!path_.name.empty()) {
      std::string& fields = r.operations[0]->field_selector;
      fields += (fields.empty() ? "" : ",") + ("metadata.name=" + path_.name);
    }
    call(std::move(r), [](Watcher& self, const kit::Answer& answer) { self.on_list(answer); });
  }

  void on_list(const kit::Answer& answer) {
    begin_stream();
    const wire::Outcome& outcome = answer.outcome();
    if (skip_initial_) {
      position_ = Revision(outcome.revision());
      return authorize_and_catch_up();
    }
    for (size_t i = 0; outcome.items() && i < outcome.items()->size(); ++i) {
      const auto* bytes = outcome.items()->Get(i)->bytes();
      if (!bytes) continue;
      auto object =
          Object::from(stored_kind(), answer.payload().part({bytes->data(), bytes->size()}));
      if (!object) continue;
      if (custom_ && !custom_->can_bypass(*object)) {
        custom_->add(WatchEventType::kAdded, *object, {});
        if (over_) return;
      } else {
        write_object_event(WatchEventType::kAdded, *object);
      }
    }
    std::string token = outcome.continue_token() ? outcome.continue_token()->str() : "";
    if (!token.empty()) return continue_with_room([this, token] { list(token); });
    position_ = Revision(outcome.revision());
    if (send_initial_end_) send_bookmark(position_, true);
    authorize_and_catch_up();
  }

  // Requests the next page once the client has taken the last one: until then the store keeps it.
  void continue_with_room(std::function<void()> next) {
    if (has_room()) return next();
    waiting_ = std::move(next);
    exchange_->on_room([weak = weak_from_this()] {
      if (auto self = weak.lock()) self->on_room();
    });
  }

  bool has_room() const {
    return exchange_->queued_bytes() < kRoomBytes && (!custom_ || custom_->empty());
  }

  void on_room() {
    if (custom_ && !custom_->empty()) return;
    if (auto next = std::exchange(waiting_, nullptr)) next();
  }

  // Requests the events since position_ on behalf of the client, which also authorizes the watch.
  // By the request's API version the store's audit knows that the client gets whole objects.
  // It only requests the permission if there is a cheaper source than the kind's lane.
  void authorize_and_catch_up() {
    catching_up_ = true;
    if (depends_on_guests_pods()) return authorize_by_head();
    const WatchChannel* ring = channel_ ? channel_.get() : hub_.find(stored_kind());
    bool in_ring = ring && ring->base() <= position_ && position_ <= ring->position();
    bool by_node = !selected_node().empty() && !(ring && ring->base() <= position_);
    wire::RequestT r = lane_request(by_node ? wire::Verb::Heads : wire::Verb::EventsAfter);
    r.operations[0]->after = (in_ring ? ring->position() : position_).value();
    call(std::move(r), [=](Watcher& self, const kit::Answer& answer) {
      if (by_node) return self.read_node_lane();
      if (!in_ring) return self.on_missed(answer);
      self.listen(self.position_);
      self.pump();
    });
  }

  bool is_by_guest() const {
    return std::ranges::count(exchange_->request().peer.groups, guests::kGroup) > 0;
  }

  // Whether the client is a guest, which may watch these objects only for its present Pods.
  bool depends_on_guests_pods() const {
    std::string_view r = path_.kind->builtin_resource();
    return is_by_guest() &&
           (r == "pods" || r == "secrets" || r == "configmaps" || r == "podcertificaterequests");
  }

  wire::RequestT head_request() const {
    wire::RequestT r = lane_request(wire::Verb::Heads);
    r.operations[0]->field_selector = filter_.fields().str();
    r.operations[0]->after = position_.value();
    return r;
  }

  // The kind's lane has earlier versions, and the objects of other nodes.
  void authorize_by_head() {
    call(head_request(), [](Watcher& self, const kit::Answer& answer) {
      if (!self.selected_node().empty()) return self.read_node_lane();
      if (Revision(answer.outcome().head()) > self.position_) return self.fail_confidential();
      self.position_ = std::max(self.position_, Revision(answer.outcome().revision()));
      self.recheck_later();
      self.listen(self.position_);
      self.pump();
    });
  }

  void recheck_later() {
    recheck_timer_ = ports_.clock.after(kRecheckEvery, [this] {
      wire::RequestT r = head_request();
      r.operations[0]->api_version.clear();  // the audit has this watch already
      call(std::move(r), [](Watcher& self, const kit::Answer&) { self.recheck_later(); });
    });
  }

  // Returns the only node whose Pods the watch selects; "": there may be several.
  std::string selected_node() const {
    constexpr size_t kMaxNodeName = 253;
    if (path_.kind->builtin_resource() != "pods") return "";
    for (const auto& term : filter_.fields().terms()) {
      if (term.equal && term.path == "spec.nodeName" && term.value.size() <= kMaxNodeName)
        return term.value;
    }
    return "";
  }

  // With the gateway's own rights: the lane has other kinds too, which the client doesn't get.
  void read_node_lane() {
    hub_.read_lane(
        {.node = selected_node()}, position_, weak_from_this(),
        on_success([](Watcher& self, const kit::Answer& answer) { self.on_missed(answer); }));
  }

  // `start`: where the kind's channel begins if this is its first watcher.
  void listen(Revision start) {
    begin_stream();
    catching_up_ = false;
    if (listening_) return;
    channel_ = hub_.channel(stored_kind(), start);
    restarts_ = channel_->restarts();
    listening_ = channel_->listen(filter_, this);
  }

  void on_missed(const kit::Answer& answer) {
    // A channel that began in the past would delay the events of all other watchers.
    listen(path_.kind->confidential ? position_ : Revision(answer.outcome().revision()));
    if (position_ >= channel_->base()) return pump();
    path_.kind->confidential ? fail_confidential() : deliver_missed(answer);
  }

  // Delivers a page of events from before the ring.
  void deliver_missed(const kit::Answer& answer) {
    const wire::Outcome& outcome = answer.outcome();
    bool of_node = !selected_node().empty();
    for (size_t i = 0; outcome.events() && i < outcome.events()->size(); ++i) {
      const auto* bytes = outcome.events()->Get(i)->bytes();
      auto event = bytes ? kit::EventView::from(
                               answer.payload().part({bytes->data(), bytes->size()}), ports_.kinds)
                         : std::nullopt;
      if (!event) continue;
      if (of_node && event->builtin_resource() != "pods") {
        position_ = event->revision();
        continue;
      }
      auto object = event->object();
      if (!object) return fail_pruned(event->revision());
      SharedEvent shared(*event, *object);
      deliver(shared);
      if (over_) return;
    }
    if (position_ >= Revision(outcome.head()))
      position_ = std::max(position_, Revision(outcome.revision()));
    if (position_ >= channel_->base()) return pump();
    catching_up_ = true;
    continue_with_room([this] { authorize_and_catch_up(); });
  }

  // Events of confidential kinds have no content, so older ones can't be delivered.
  void fail_confidential() {
    fail(Error(Code::kExpired,
               "earlier versions of " + path_.kind->resource + " can't be watched; list again"));
  }

  void fail_pruned(Revision revision) {
    fail(Error(Code::kExpired, "the " + path_.kind->resource + " of revision " +
                                   std::to_string(revision.value()) + " were pruned; list again"));
  }

  // Delivers the events of the ring. The channel then passes on further ones.
  void pump() {
    if (over_ || !channel_ || catching_up_) return;
    // A watcher ahead of the store has seen revisions that were reverted.
    if (channel_->restarts() != std::exchange(restarts_, channel_->restarts()) &&
        position_ > channel_->base()) {
      return fail(Error(Code::kExpired, "revision " + std::to_string(position_.value()) +
                                            " is ahead of the store; list again"));
    }
    if (position_ < channel_->base()) return authorize_and_catch_up();
    write_held();
    while (auto event = channel_->next(position_)) {
      // The ring's frames can exceed what a client may have queued.
      if (queued_bytes() >= kRoomBytes) return continue_with_room([this] { pump(); });
      deliver(*event);
      if (over_) return;
    }
    waiting_ = nullptr;
    live_ = true;
  }

  // The revision up to which the client has received its events.
  Revision position() const {
    return live_ ? std::max(position_, channel_->position()) : position_;
  }

  void deliver(SharedEvent& event) {
    if (auto type = filter_.type_of(event.event().event(), event.object()))
      write_event(event, *type);
    position_ = event.revision();
  }

  void write_event(SharedEvent& event, WatchEventType type) {
    if (for_flannel_) return write_object_event(type, pod_network::flannel_part_of(event.object()));
    if (custom_ && !custom_->can_bypass(event.object())) {
      const wire::Event& e = event.event().event();
      bool modified = e.type() == wire::EventType::Modified;
      return custom_->add(type, event.object(), Revision(modified ? e.previous_object() : 0));
    }
    if (format_.shape == Shape::kTable && !columns_sent_)
      return write_object_event(type, event.object());
    write(event.frame(type, format_, ports_.clock));
  }

  void write_object_event(WatchEventType type, const Object& object) {
    write_frame(name_of(type), write_frame_object(object, format_, take_columns(),
                                                  kit::age_reference(ports_.clock)));
  }

  void send_bookmark(Revision revision, bool initial_end) {
    Payload frame = watch_frame("BOOKMARK", write_bookmark(revision, initial_end, format_));
    if (custom_) return custom_->add(std::move(frame));
    write(std::move(frame));
  }

  void write(Payload frame) {
    holding_ ? held_.push_back(std::move(frame)) : exchange_->write(std::move(frame));
  }

  void write_held() {
    holding_ = false;
    for (Payload& frame : held_) exchange_->write(std::move(frame));
    held_.clear();
  }

  size_t queued_bytes() const {
    return exchange_->queued_bytes() + (custom_ ? custom_->queued_bytes() : 0);
  }

  void write_frame(std::string_view type, std::string_view object) {
    write(watch_frame(type, object));
  }

  // Only the first event of a Table watch has column definitions.
  bool take_columns() {
    return format_.shape == Shape::kTable && !std::exchange(columns_sent_, true);
  }

  void begin_stream() {
    if (std::exchange(streaming_, true)) return;
    exchange_->start_stream(200, "application/json");
  }

  void arm_timers() {
    auto seconds = leading_integer<int>(exchange_->request().query_value("timeoutSeconds"));
    if (seconds <= 0 || seconds > kMaxSeconds) seconds = kMaxSeconds;
    end_timer_ = ports_.clock.after(std::chrono::seconds(seconds), [this] { time_out(); });
    if (bookmarks_) arm_bookmark();
  }
  void arm_bookmark() {
    bookmark_timer_ = ports_.clock.after(kBookmarkEvery, [this] { on_bookmark_timeout(); });
  }
  void on_bookmark_timeout() {
    arm_bookmark();
    if (listening_) send_bookmark(position(), false);
  }

  void fail(const Error& error) {
    if (!streaming_) {
      answer_error(*exchange_, error, path_);
      return end();
    }
    write_frame("ERROR", boost::json::serialize(status_of(error, path_)));
    finish();
  }
  void finish() {
    write_held();
    exchange_->finish();
    end();
  }
  // The end of a finished answer would wait for the slow client too.
  void disconnect_if_slow() {
    if (over_ || queued_bytes() <= kSlowestClientBytes) return;
    end();
    exchange_.reset();
  }
  // The channel may be the caller, so this remains its listener until the hub destroys it.
  void end() {
    if (std::exchange(over_, true)) return;
    live_ = false;
    waiting_ = nullptr;
    end_timer_.reset();
    bookmark_timer_.reset();
    recheck_timer_.reset();
    hub_.drop(place_);
  }

  bus::Ports ports_;
  kit::Client& client_;
  Hub& hub_;
  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  Format format_;
  WatchFilter filter_;
  Hub::Place place_;
  std::shared_ptr<WatchChannel> channel_;
  std::shared_ptr<CustomEvents> custom_;  // null for a built-in kind
  Revision position_;                     // not updated while live_: see position()
  uint64_t restarts_ = 0;                 // of the channel, when last checked
  std::function<void()> waiting_;         // requests the next page
  std::vector<Payload> held_;             // frames, while holding_
  std::shared_ptr<void> listening_;
  std::unique_ptr<bus::Timer> end_timer_, bookmark_timer_, recheck_timer_;
  bool for_flannel_ = false;  // a guest watches all Nodes
  bool bookmarks_ = false, send_initial_end_ = false, skip_initial_ = false, streaming_ = false,
       columns_sent_ = false, catching_up_ = false, live_ = false, over_ = false, retired_ = false,
       holding_ = false;
};

}  // namespace

void start_watch(bus::Ports ports, kit::Client& client, Hub& hub, CustomObjects& custom,
                 std::shared_ptr<Exchange> exchange, ResourcePath path, Format format) {
  auto filter = WatchFilter::of(exchange->request(), path);
  if (!filter) return answer_error(*exchange, filter.error(), path);
  auto from = revision_of(exchange->request());
  if (!from) return answer_error(*exchange, from.error(), path);
  std::make_shared<Watcher>(ports, client, hub, std::move(exchange), std::move(path), format,
                            *std::move(filter))
      ->start(*from, custom);
}

}  // namespace kubus::gateway
