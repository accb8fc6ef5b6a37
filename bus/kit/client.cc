#include "bus/kit/client.h"

#include <boost/json/value.hpp>
#include <deque>

#include "bus/kit/calls.h"
#include "bus/kit/informer_support.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::kit {
namespace {

constexpr int kListAttempts = 3;
// Further calls of list_all() wait here. The store lets 128 lists of an actor wait, and each of up
// to five machines runs a process of that actor.
constexpr size_t kMaxListings = 24;
// Each page waits for its turn in a busy store. With a limit, the store sends pages of 2 MiB
// instead of 512 KiB. Only a fast link gets them, because a request is repeated after two seconds.
constexpr uint32_t kLargePage = 4096;
constexpr bus::Duration kFastPage = std::chrono::milliseconds(250);

Result<Object> object_of(const schema::KindInfo& kind, const Payload& payload,
                         const flatbuffers::Vector<uint8_t>& bytes) {
  auto object = Object::from(kind, payload.part({bytes.data(), bytes.size()}));
  if (!object) return Error(Code::kInternal, "the reply contains a malformed " + kind.kind);
  return *std::move(object);
}

Result<Object> object_in(const schema::KindInfo& kind, const Answer& answer) {
  const wire::Outcome& outcome = answer.outcome();
  if (auto ok = status_of(outcome); !ok) return ok.error();
  if (!outcome.object()) return Object();
  return object_of(kind, answer.payload(), *outcome.object());
}

// Leaves out malformed objects: one of them must not hide the others.
Result<Page> page_in(const schema::KindInfo& kind, const Answer& answer, bus::Log& log) {
  const wire::Outcome& outcome = answer.outcome();
  if (auto ok = status_of(outcome); !ok) return ok.error();
  Page page;
  page.revision = Revision(outcome.revision());
  if (outcome.continue_token()) page.continue_token = outcome.continue_token()->str();
  if (!outcome.items()) return page;
  for (const wire::Bytes* item : *outcome.items()) {
    if (!item->bytes()) return Error(Code::kInternal, "the reply contains an empty item");
    auto object = object_of(kind, answer.payload(), *item->bytes());
    if (object) {
      page.items.push_back(*std::move(object));
    } else {
      log.warn(object.error().message + ", which is left out; `kubus doctor` names it");
    }
  }
  return page;
}

wire::RequestT page_request(const ListAllQuery& query, uint32_t limit, std::string_view token) {
  wire::RequestT request = request_for(wire::Verb::List, {query.kind, query.ns, ""});
  wire::OperationT& op = *request.operations.front();
  op.label_selector = query.labels;
  op.field_selector = query.fields;
  op.limit = limit;
  op.continue_token = token;
  return request;
}

// The lists of all pages that a client has under way or waiting.
class Listings {
 public:
  Listings(bus::Ports ports, Calls& calls) : clock_(ports.clock), log_(ports.log), calls_(calls) {}

  void add(ListAllQuery query, Client::Done<Page> done) {
    queued_.push_back(std::make_shared<Listing>(Listing{std::move(query), std::move(done)}));
    start_queued();
  }

 private:
  struct Listing {
    ListAllQuery query;
    Client::Done<Page> done;
    Page all = {};
    int attempts = 1;
    bool finished = false;
    bus::Instant requested = {};
  };

  void start_queued() {
    for (; running_ < kMaxListings && !queued_.empty(); queued_.pop_front()) {
      ++running_;
      request_page(queued_.front(), 0, "");
    }
  }

  void request_page(const std::shared_ptr<Listing>& l, uint32_t limit, std::string_view token) {
    l->requested = clock_.now();
    calls_.call(page_request(l->query, limit, token), [this, l](const Result<Answer>& answer) {
      if (!l->finished) on_page(l, answer);
    });
  }

  void on_page(const std::shared_ptr<Listing>& l, const Result<Answer>& answer) {
    Status status = answer ? status_of(answer->outcome()) : answer.error();
    // The list's revision was compacted: start again.
    if (!status && status.error().code == Code::kExpired && l->attempts++ < kListAttempts) {
      l->all = {};
      return request_page(l, 0, "");
    }
    if (!status) return finish(*l, status.error());
    // The store reads the next page while this one is verified.
    std::string_view token = text_of(answer->outcome().continue_token());
    bool large = l->query.keep && clock_.now() - l->requested < kFastPage;
    if (!token.empty()) request_page(l, large ? kLargePage : 0, token);
    auto page = page_in(*l->query.kind, *answer, log_);
    if (!page) return finish(*l, std::move(page).error());
    l->all.revision = page->revision;
    for (Object& o : page->items)
      l->all.items.push_back(l->query.keep ? l->query.keep(o) : std::move(o));
    if (token.empty()) finish(*l, std::move(l->all));
  }

  void finish(Listing& l, Result<Page> all) {
    l.finished = true;
    --running_;
    start_queued();
    l.done(std::move(all));  // last: it may destroy the client
  }

  bus::Clock& clock_;
  bus::Log& log_;
  Calls& calls_;
  size_t running_ = 0;
  std::deque<std::shared_ptr<Listing>> queued_;
};

// Client::options() returns this, which gives informer_support.h its access.
struct ClientParts : ClientOptions {
  ClientParts(ClientOptions options, bus::Ports ports, Calls& calls)
      : ClientOptions(std::move(options)), listings(ports, calls) {}
  static const ClientParts& of(Client& c) { return static_cast<const ClientParts&>(c.options()); }

  mutable Listings listings;
  mutable std::vector<std::weak_ptr<SharedLane>> lanes;
};

}  // namespace

void list_all(Client& client, ListAllQuery query, Client::Done<Page> done) {
  ClientParts::of(client).listings.add(std::move(query), std::move(done));
}

std::vector<std::weak_ptr<SharedLane>>& shared_lanes(Client& client) {
  return ClientParts::of(client).lanes;
}

const wire::Outcome& Answer::outcome(size_t i) const {
  KUBUS_CHECK(reply_->outcomes() && i < reply_->outcomes()->size());
  return *reply_->outcomes()->Get(static_cast<flatbuffers::uoffset_t>(i));
}

struct Client::Impl {
  Impl(bus::Ports ports, ClientOptions o)
      : options(std::move(o), ports, calls),
        subjects(options.cluster),
        kinds(ports.kinds),
        log(ports.log),
        calls(ports, options, subjects) {}

  // Returns the written object: from the reply, or read again if the store only has the result.
  void written(const ObjectKey& key, wire::RequestT request, bool wanted, Done<Object> done) {
    calls.call(std::move(request),
               [this, key, wanted, done = std::move(done)](Result<Answer> answer) mutable {
                 if (!answer) return done(std::move(answer).error());
                 auto object = object_in(*key.kind, *answer);
                 bool read = object && !*object && wanted && !key.name.empty();
                 if (!read) return done(std::move(object));
                 get(key, [done = std::move(done)](Result<Object> found) {
                   bool gone = !found && found.error().code == Code::kNotFound;
                   done(gone ? Result<Object>(Object()) : std::move(found));
                 });
               });
  }

  void get(const ObjectKey& key, Done<Object> done) {
    calls.call(request_for(wire::Verb::Get, key),
               [kind = key.kind, done = std::move(done)](Result<Answer> answer) {
                 if (!answer) return done(std::move(answer).error());
                 auto object = object_in(*kind, *answer);
                 if (object && !*object) {
                   return done(Error(Code::kInternal, "the reply contains no " + kind->kind));
                 }
                 done(std::move(object));
               });
  }

  ClientParts options;
  bus::Subjects subjects;
  const schema::Registry& kinds;
  bus::Log& log;
  Calls calls;
  std::vector<std::weak_ptr<const std::string>> list_failures;
};

Client::Client(bus::Ports ports, ClientOptions options)
    : impl_(std::make_unique<Impl>(ports, std::move(options))) {}
Client::~Client() = default;

void Client::call(wire::RequestT request, Done<Answer> done) {
  impl_->calls.call(std::move(request), std::move(done));
}

void Client::get(const ObjectKey& key, Done<Object> done) {
  impl_->get(key, std::move(done));
}

void Client::list(const schema::KindInfo& kind, std::string_view ns,
                  std::string_view label_selector, std::string_view field_selector, uint32_t limit,
                  std::string_view continue_token, Done<Page> done) {
  ListAllQuery query{&kind, std::string(ns), std::string(label_selector),
                     std::string(field_selector), nullptr};
  impl_->calls.call(page_request(query, limit, continue_token),
                    [log = &impl_->log, &kind, done = std::move(done)](Result<Answer> answer) {
                      if (!answer) return done(std::move(answer).error());
                      done(page_in(kind, *answer, *log));
                    });
}

void Client::list_all(const schema::KindInfo& kind, std::string_view ns,
                      std::string_view label_selector, std::string_view field_selector,
                      Done<Page> done) {
  impl_->options.listings.add(
      {&kind, std::string(ns), std::string(label_selector), std::string(field_selector), nullptr},
      std::move(done));
}

void Client::create(const schema::KindInfo& kind, std::string_view ns,
                    const boost::json::value& value, WriteOptions options, Done<Object> done) {
  auto request = create_request(kind, ns, value, options);
  if (!request)
    return impl_->calls.fail_soon(std::move(request).error(),
                                  [done = std::move(done)](Result<Answer> a) { done(a.error()); });
  ObjectKey key{&kind, std::string(ns), request->operations.front()->name};
  impl_->written(key, *std::move(request), options.return_object, std::move(done));
}

void Client::merge_patch(const ObjectKey& key, std::string patch, WriteOptions options,
                         Done<Object> done) {
  repair_utf8(patch);
  impl_->written(key, merge_patch_request(key, patch, options), options.return_object,
                 std::move(done));
}

void Client::remove(const ObjectKey& key, std::optional<int64_t> grace_seconds,
                    WriteOptions options, std::function<void(Status)> done) {
  options.return_object = false;
  impl_->calls.call(delete_request(key, grace_seconds, options),
                    [done = std::move(done)](Result<Answer> answer) {
                      if (!answer) return done(std::move(answer).error());
                      done(status_of(answer->outcome()));
                    });
}

const ClientOptions& Client::options() const {
  return impl_->options;
}
const bus::Subjects& Client::subjects() const {
  return impl_->subjects;
}
const schema::Registry& Client::kinds() const {
  return impl_->kinds;
}
const ClientStats& Client::stats() const {
  return impl_->calls.stats();
}

std::string Client::list_failure() const {
  for (const auto& failure : impl_->list_failures) {
    if (auto error = failure.lock()) return *error;
  }
  return "";
}

void Client::add_list_failure(std::weak_ptr<const std::string> error) {
  std::erase_if(impl_->list_failures, [](const auto& failure) { return failure.expired(); });
  impl_->list_failures.push_back(std::move(error));
}

}  // namespace kubus::kit
