#include "bus/kit/informer.h"

#include <algorithm>
#include <unordered_set>

#include "bus/kit/informer_support.h"
#include "bus/kit/shared_feed.h"
#include "bus/list_failure.h"
#include "bus/member_subjects.h"
#include "bus/metrics/metrics.h"
#include "bus/pruned.h"
#include "bus/selections.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::kit {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr bus::Duration kFirstListBackoff = milliseconds(200);
constexpr bus::Duration kMaxListBackoff = seconds(30);
// From this many on the component is unhealthy. Fewer are normal while a store starts.
constexpr int kMaxFailedLists = 5;

using CacheKey = std::pair<std::string, std::string>;  // namespace and name
using CacheKeyView = std::pair<std::string_view, std::string_view>;
using CachedObjects = std::map<CacheKey, Object, std::less<>>;

// Hashes and compares the entries of a cache by their keys.
struct ByCacheKey {
  using is_transparent = void;
  static CacheKeyView view(CacheKeyView key) { return key; }
  static CacheKeyView view(CachedObjects::iterator entry) { return entry->first; }

  size_t operator()(const auto& one) const {
    constexpr size_t kFactor = 31;
    std::hash<std::string_view> hash;
    return hash(view(one).first) * kFactor + hash(view(one).second);
  }
  bool operator()(const auto& a, const auto& b) const { return view(a) == view(b); }
};

}  // namespace

struct Informer::Impl {
  using Key = CacheKey;

  Impl(bus::Ports p, Client& c, InformerOptions o) : ports(p), client(c), options(std::move(o)) {
    auto parsed = selectors::FieldSelector::parse(options.field_selector);
    if (parsed) {
      selector = *std::move(parsed);
    } else {
      ports.log.error("field selector " + options.field_selector + ": " + parsed.error().message);
    }
    auto by_labels = selectors::LabelSelector::parse(options.label_selector);
    if (by_labels) {
      labels = *std::move(by_labels);
    } else {
      ports.log.error("label selector " + options.label_selector + ": " +
                      by_labels.error().message);
    }
  }

  ~Impl() { clear_list_failure(); }

  // The narrowest lane with all selected objects.
  bus::LaneId lane() const {
    if (!options.node.empty()) return {"", "", "", "", options.node};
    bus::LaneId out{options.kind->group, options.kind->resource, options.ns, "", ""};
    if (options.kind->namespaced && options.ns.empty()) return out;
    for (const auto& term : selector.terms()) {
      if (term.path == "metadata.name" && term.equal) out.name = term.value;
    }
    return out;
  }

  // ---- callbacks ----

  // A reconnect ends the outage that caused the backoff.
  void on_state(bus::BusState state) {
    if (state == bus::BusState::kConnected) retry_soon();
  }

  void retry_soon() {
    failures = 0;
    if (retry) retry = ports.clock.after(backoff(), [this] { list(); });
  }

  void on_list(Result<Page> page) {
    if (!page) {
      std::string error = "cannot list " + options.kind->resource + ": " + page.error().message;
      ports.log.warn(error);
      retry = ports.clock.after(backoff(), [this] { list(); });
      if (!means_older_store(page.error().code)) return note_list_failure(std::move(error));
      clear_list_failure();
      // During an upgrade the store may not know the kind yet, and so has no such objects. The next
      // leader may know it.
      leaders = ports.bus.subscribe(bus::Pattern::given(bus::new_leader(client.subjects()).str()),
                                    [this](const bus::Message&) { retry_soon(); });
      return mark_synced();
    }
    leaders.reset();
    clear_list_failure();
    failures = 0;
    listed = page->revision;
    Lifetime::Watch watch = lifetime.watch();
    // The notices since the feed's position are lost: one without an event stands for them.
    if (synced && !options.node.empty()) tell({});
    if (watch.ended() || !replace(std::move(page->items))) return;
    follow();
    mark_synced();
  }

  // A store of 0.3.0 can have these objects, but gives agents no permission to list them.
  bool means_older_store(Code code) const {
    bool is_new = options.needs_new_right || schema::is_late_gateway_kind(*options.kind) ||
                  options.node == bus::kAuthoritiesSelection;
    return code == Code::kNotFound || (code == Code::kForbidden && is_new);
  }

  void mark_synced() {
    Lifetime::Watch watch = lifetime.watch();
    if (std::exchange(synced, true)) return progressed();
    for (size_t i = 0; !watch.ended() && i < synced_handlers.size(); ++i) synced_handlers[i]();
    if (!watch.ended()) progressed();
  }

  void on_event(const EventView& event) {
    Lifetime::Watch watch = lifetime.watch();
    take(event);
    if (!watch.ended()) progressed();
  }

  void on_read(const Key& key, const Result<Object>& object) {
    if (!object && object.error().code != Code::kNotFound) {
      ports.log.warn("cannot read " + options.kind->resource + " " + key.second + ": " +
                     object.error().message);
      rereads[key] = ports.clock.after(backoff(), [this, key] { read(key); });
      return;
    }
    failures = 0;
    rereads.erase(key);
    if (!object) return;  // deleted meanwhile: its event follows
    Lifetime::Watch watch = lifetime.watch();
    if (!selected(*object))
      erase(key, nullptr);
    else if (object->revision() > newest_of(key))
      set(detached(*object), nullptr);
    if (!watch.ended()) progressed();
  }

  // ---- health ----

  metrics::Gauge& failing_lists() const {
    return metrics::gauge(bus::kFailingListsMetric, "Informers whose lists keep failing.",
                          {{"resource", options.kind->qualified_resource()}});
  }

  void note_list_failure(std::string error) {
    if (++failed_lists < kMaxFailedLists) return;
    if (!list_failure) {
      list_failure = std::make_shared<std::string>();
      client.add_list_failure(list_failure);
      failing_lists().Increment();
    }
    *list_failure = std::move(error);
  }

  void clear_list_failure() {
    failed_lists = 0;
    if (std::exchange(list_failure, nullptr)) failing_lists().Decrement();
  }

  // ---- actions ----

  // Copies the object. Otherwise it would keep its entire message or page in memory.
  Object detached(const Object& given) const {
    const Object object = schema::has_older_definition(*options.kind) ? given : builtin_view(given);
    if (options.trim) return options.trim(object);
    return Object::trusted(object.kind(), Payload::copy_of(object.bytes()));
  }

  // Returns the event's object; for confidential kinds, with metadata only.
  std::optional<Object> object_in(const EventView& event) const {
    const bool confidential = options.kind->confidential;
    if (!confidential && !schema::is_late_gateway_kind(*options.kind)) return event.object();
    const auto* bytes = confidential ? event->metadata() : event->object();
    if (!bytes) return std::nullopt;
    return Object::from(*options.kind, event.payload().part({bytes->data(), bytes->size()}));
  }

  void list() {
    retry.reset();
    Lifetime::Watch watch = lifetime.watch();
    auto keep = [this, watch](const Object& o) {
      return watch.ended() ? Object() : keep_listed(o);
    };
    list_all(client,
             {options.kind, options.ns, options.label_selector, options.field_selector, keep},
             lifetime.bind([this](Result<Page> page) { on_list(std::move(page)); }));
  }

  // Handlers hold the cached copy of an unchanged object, and aren't told about a new one.
  Object keep_listed(const Object& object) const {
    Object copy = detached(object), cached = find({object.ns(), object.name()});
    return cached && std::ranges::equal(cached.bytes(), copy.bytes()) ? cached : copy;
  }

  // The values of that revision were pruned: only current objects are available.
  void list_again() {
    feed.reset();
    list();
  }

  void read(const Key& key) {
    client.get({options.kind, key.first, key.second},
               lifetime.bind([this, key](Result<Object> object) { on_read(key, object); }));
  }

  void follow() {
    feed = std::make_unique<SharedFeed>(
        ports, client, lane(), listed, [this](const EventView& e) { on_event(e); },
        [this] { list(); }, [this](Revision) { progressed(); });
  }

  // Replaces the cache and reports the differences. Returns false if a callback destroyed the
  // informer.
  bool replace(std::vector<Object> items) {
    Lifetime::Watch watch = lifetime.watch();
    index = {};
    index.reserve(items.size());
    CachedObjects before = std::exchange(objects, {});
    for (Object& o : items) {
      Key key(o.ns(), o.name());
      index.insert(objects.emplace_hint(objects.end(), std::move(key), std::move(o)));
    }
    // Handlers see the entire new state from the first change on. They can't change it.
    for (const auto& [key, o] : objects) {
      auto old = before.find(key);
      Object was = old == before.end() ? Object() : std::move(old->second);
      if (old != before.end()) before.erase(old);
      if (was && was.revision() == o.revision()) continue;
      tell({std::move(was), o, nullptr});
      if (watch.ended()) return false;
    }
    for (auto& [key, gone] : before) {
      tell({gone, Object(), nullptr});
      if (watch.ended()) return false;
    }
    return true;
  }

  void take(const EventView& event) {
    if (event->type() == wire::EventType::Notice) return tell({Object(), Object(), &event});
    // A node's lane carries events of other kinds too.
    if (text_of(event->group()) != options.kind->group ||
        text_of(event->resource()) != options.kind->resource) {
      return;
    }
    CacheKeyView key(text_of(event->namespace_()), text_of(event->name()));
    if (reads() && newest_of(key) > event.revision()) return;  // a read has overtaken the event
    if (event->type() == wire::EventType::Deleted) return erase(key, &event);
    if (reads()) return has_other_labels(event) ? erase(key, &event) : read(Key(key));
    if (bus::is_pruned(event.event())) return list_again();
    auto object = object_in(event);
    if (!object) return ports.log.warn("event without a well-formed object: " + Key(key).second);
    if (!selected(*object)) return erase(key, &event);
    set(detached(*object), &event);
  }

  // Returns whether events lack the content that this informer needs.
  bool reads() const { return options.kind->confidential && !options.trim; }

  bool has_labels(const Object& o) const {
    return labels.everything() ||
           labels.matches([&](std::string_view key) { return o.label(key); });
  }

  // Such objects aren't read: the actor may have permission for the selected ones only.
  bool has_other_labels(const EventView& event) const {
    auto object = labels.everything() ? std::nullopt : object_in(event);
    return object && !has_labels(*object);
  }

  bool selected(const Object& o) const {
    if (!has_labels(o)) return false;
    std::string value;
    return selector.matches([&](std::string_view path) -> std::optional<std::string_view> {
      auto found = o.field(path);
      if (!found) return std::nullopt;
      value = *std::move(found);
      return std::string_view(value);
    });
  }

  Object find(CacheKeyView key) const {
    auto found = index.find(key);
    return found == index.end() ? Object() : (*found)->second;
  }

  Revision newest_of(CacheKeyView key) const {
    Object found = find(key);
    return found ? found.revision() : Revision();
  }

  void set(Object now, const EventView* event) {
    CacheKeyView key(now.ns(), now.name());
    auto found = index.find(key);
    if (found == index.end()) found = index.insert(objects.try_emplace(Key(key)).first).first;
    Object& cached = (*found)->second;
    // Only a list takes an object back to an earlier version, after a restore.
    if (!KUBUS_HOLDS(ports.log, !cached || cached.revision() <= now.revision()))
      return list_again();
    Object before = std::exchange(cached, now);
    tell({std::move(before), std::move(now), event});
  }

  void erase(CacheKeyView key, const EventView* event) {
    if (!rereads.empty()) rereads.erase(Key(key));
    auto found = index.find(key);
    if (found == index.end()) return;
    auto entry = *found;
    Object before = std::move(entry->second);
    index.erase(found);
    objects.erase(entry);
    tell({std::move(before), Object(), event});
  }

  void tell(const Change& change) {
    Lifetime::Watch watch = lifetime.watch();
    for (size_t i = 0; !watch.ended() && i < handlers.size(); ++i) handlers[i](change);
  }

  void progressed() {
    Lifetime::Watch watch = lifetime.watch();
    for (size_t i = 0; !watch.ended() && i < progress_handlers.size(); ++i) progress_handlers[i]();
  }

  bus::Duration backoff() {
    bus::Duration delay = backoff_delay(kFirstListBackoff, kMaxListBackoff, failures++);
    return delay + bus::Duration(ports.random.below(static_cast<uint64_t>(delay.count())));
  }

  bus::Ports ports;
  Client& client;
  InformerOptions options;
  selectors::FieldSelector selector;
  selectors::LabelSelector labels;
  CachedObjects objects;
  std::unordered_set<CachedObjects::iterator, ByCacheKey, ByCacheKey> index;  // of `objects`
  std::vector<OnChange> handlers;
  std::vector<std::function<void()>> synced_handlers, progress_handlers;
  std::unique_ptr<SharedFeed> feed;
  std::unique_ptr<bus::Timer> retry;
  std::map<Key, std::unique_ptr<bus::Timer>> rereads;
  Revision listed;
  bool synced = false;
  int failures = 0;      // for the backoff
  int failed_lists = 0;  // in a row
  std::shared_ptr<std::string> list_failure;
  Lifetime lifetime;
  std::unique_ptr<bus::Subscription> states, leaders;
};

Informer::Informer(bus::Ports ports, Client& client, InformerOptions options)
    : impl_(std::make_unique<Impl>(ports, client, std::move(options))) {}
Informer::~Informer() = default;

void Informer::on_change(OnChange handler) {
  impl_->handlers.push_back(std::move(handler));
}
void Informer::on_synced(std::function<void()> handler) {
  impl_->synced_handlers.push_back(std::move(handler));
}
void Informer::on_progress(std::function<void()> handler) {
  impl_->progress_handlers.push_back(std::move(handler));
}
void Informer::start() {
  // Shows the metric as 0. Custom kinds come and go, and a series stays until the process ends.
  if (!impl_->options.kind->custom) impl_->failing_lists();
  impl_->states = impl_->ports.bus.watch_state([this](bus::BusState s) { impl_->on_state(s); });
  impl_->list();
}
bool Informer::synced() const {
  return impl_->synced;
}

std::string Informer::list_failure() const {
  return impl_->list_failure ? *impl_->list_failure : "";
}

Object Informer::find(std::string_view ns, std::string_view name) const {
  return impl_->find({ns, name});
}

const std::map<std::pair<std::string, std::string>, Object, std::less<>>& Informer::all() const {
  return impl_->objects;
}

Revision Informer::position() const {
  return impl_->feed ? impl_->feed->position() : Revision();
}

bool Informer::has_seen(const ObjectKey& key, Revision revision) const {
  Object found = find(key.ns, key.name);
  if (found && found.revision() >= revision) return true;
  return impl_->reads() && found ? false : position() >= revision;
}

const InformerOptions& Informer::options() const {
  return impl_->options;
}

}  // namespace kubus::kit
