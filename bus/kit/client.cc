#include "bus/kit/client.h"

#include <boost/json/value.hpp>
#include <deque>

#include "bus/kit/calls.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::kit {
namespace {

constexpr int kListAttempts = 3;
// Further calls of list_all() wait here. The store lets 128 lists of an actor wait, and each of up
// to five machines runs a process of that actor.
constexpr size_t kMaxListings = 24;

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

}  // namespace

const wire::Outcome& Answer::outcome(size_t i) const {
  KUBUS_CHECK(reply_->outcomes() && i < reply_->outcomes()->size());
  return *reply_->outcomes()->Get(static_cast<flatbuffers::uoffset_t>(i));
}

struct Client::Impl {
  Impl(bus::Ports ports, ClientOptions o)
      : options(std::move(o)),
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

  struct Listing {
    const schema::KindInfo* kind;
    std::string ns, labels, fields;
    Page all;
    int attempts = 1;
    Done<Page> done;
  };

  void list(const Listing& l, uint32_t limit, std::string_view token, Done<Page> done) {
    wire::RequestT request = request_for(wire::Verb::List, {l.kind, l.ns, ""});
    wire::OperationT& op = *request.operations.front();
    op.label_selector = l.labels;
    op.field_selector = l.fields;
    op.limit = limit;
    op.continue_token = token;
    calls.call(std::move(request),
               [this, kind = l.kind, done = std::move(done)](Result<Answer> answer) {
                 if (!answer) return done(std::move(answer).error());
                 done(page_in(*kind, *answer, log));
               });
  }

  void start_listings() {
    for (; listings < kMaxListings && !queued.empty(); queued.pop_front()) {
      ++listings;
      next_page(queued.front());
    }
  }

  void finish(Listing& l, Result<Page> all) {
    --listings;
    start_listings();
    l.done(std::move(all));  // last: it may destroy the client
  }

  void next_page(std::shared_ptr<Listing> l) {
    list(*l, 0, l->all.continue_token, [this, l](Result<Page> page) {
      // The list's revision was compacted: start again.
      if (!page && page.error().code == Code::kExpired && l->attempts < kListAttempts) {
        ++l->attempts;
        l->all = {};
        return next_page(l);
      }
      if (!page) return finish(*l, std::move(page).error());
      l->all.revision = page->revision;
      l->all.continue_token = std::move(page->continue_token);
      for (Object& o : page->items) l->all.items.push_back(std::move(o));
      if (!l->all.continue_token.empty()) return next_page(l);
      finish(*l, std::move(l->all));
    });
  }

  ClientOptions options;
  bus::Subjects subjects;
  const schema::Registry& kinds;
  bus::Log& log;
  Calls calls;
  std::vector<std::weak_ptr<const std::string>> list_failures;
  size_t listings = 0;  // under way
  std::deque<std::shared_ptr<Listing>> queued;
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
  impl_->list({&kind, std::string(ns), std::string(label_selector), std::string(field_selector)},
              limit, continue_token, std::move(done));
}

void Client::list_all(const schema::KindInfo& kind, std::string_view ns,
                      std::string_view label_selector, std::string_view field_selector,
                      Done<Page> done) {
  impl_->queued.push_back(std::make_shared<Impl::Listing>(Impl::Listing{&kind,
                                                                        std::string(ns),
                                                                        std::string(label_selector),
                                                                        std::string(field_selector),
                                                                        {},
                                                                        1,
                                                                        std::move(done)}));
  impl_->start_listings();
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
