#include "services/bridge/sinks/message_source.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "bus/kit/temporary.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/bridge/sinks/links.h"
#include "services/bridge/sinks/standby_text.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::bridge {

namespace {

// `kubus subscribe` can name the owner of its Secret only after the Subscription has started.
bool adopts_own_secret(const kit::EventView& event) {
  if (event->type() != wire::EventType::Modified || event.builtin_resource() != "secrets" ||
      !text_of(event->name()).starts_with("subscription-"))
    return false;
  auto paths = strings_of(event->changed());
  return !paths.empty() && std::ranges::all_of(paths, [](const std::string& path) {
    return field_path::within(path, "metadata.ownerReferences");
  });
}

// A route that was only slow, or lacked one backend, may now fail for quite another cause.
bool turns_into_outage(const kit::EventView& problem) {
  std::string reason = problem.object() ? problem.object()->field("spec.reason").value_or("") : "";
  return (reason == "NotServed" || reason == "RequestsFailing") &&
         std::ranges::count(strings_of(problem->changed()), "spec.reason") > 0;
}

bool changes(const kit::EventView& event, std::string_view path) {
  return std::ranges::count(strings_of(event->changed()), path) > 0;
}

// The values of a pruned version are unknown: a message too many is better than a lost one.
bool has_severity(const kit::EventView& event, Severity least) {
  if (least == Severity::kInfo) return true;
  auto object = event.object();
  if (subscriptions::is_problem(event.kind()))
    return least == Severity::kWarning || !object || is_critical(*object);
  return least == Severity::kWarning && message_of(event, {}, "").warning;
}

bool reports_lost_node(const Message& m) {
  return m.type == Message::Type::kOpened && m.kind == "Node" && m.reason == "NodeLost";
}

}  // namespace

// Collects the results of several requests.
struct MessageSource::Gathering {
  Done done;
  std::vector<Message> messages;
  Status status;
  size_t pending = 1;  // one for the function that sends the requests

  void finish_one() {
    if (--pending > 0) return;
    status ? done(std::move(messages)) : done(status.error());
  }
};

std::shared_ptr<MessageSource::Gathering> MessageSource::gather(Done done) const {
  auto all = std::make_shared<Gathering>();
  all->done = [this, done = std::move(done)](Result<std::vector<Message>> messages) {
    if (messages) {
      for (Message& m : *messages) {
        add_link(context_.dashboard, context_.client.kinds(), &m);
        if (context_.escalates && m.type == Message::Type::kOpened)
          m.critical = is_critical(*m.event->object());
      }
    }
    done(std::move(messages));
  };
  return all;
}

std::optional<std::string> MessageSource::encode(const kit::EventView& event) const {
  if (adopts_own_secret(event) || !has_severity(event, context_.severity)) return std::nullopt;
  if (event->type() == wire::EventType::Modified && subscriptions::is_problem(event.kind())) {
    bool worsens = turns_into_outage(event) ||
                   (context_.escalates && changes(event, subscriptions::kCriticalPath));
    // An Incident follows the present condition.
    bool matters = worsens || context_.groups || !context_.filter.changed.empty();
    if (changes(event, subscriptions::kEndingPath) || !matters) return std::nullopt;
  }
  return std::string(as_text(event.payload().view()));
}

void MessageSource::call(wire::RequestT request, kit::Client::Done<kit::Answer> done) {
  auto checked = lifetime_.bind([done = std::move(done)](Result<kit::Answer> got) {
    Status s = got ? kit::status_of(got->outcome()) : Status();
    s ? done(std::move(got)) : done(s.error());
  });
  if (context_.call) return context_.call(std::move(request), std::move(checked));
  context_.client.call(std::move(request), std::move(checked));
}

void MessageSource::read(const Items& items, size_t detailed, Done done) {
  auto all =
      gather([this, detailed, done = std::move(done)](Result<std::vector<Message>> messages) {
        if (!messages) return done(std::move(messages));
        auto then = [this, done](std::vector<Message> explained) {
          name_standbys(std::move(explained), [this, done](Result<std::vector<Message>> named) {
            name_applications(*std::move(named), done);
          });
        };
        if (!explainer_) return then(*std::move(messages));
        explainer_->explain(*std::move(messages), detailed, then);
      });
  all->messages.resize(items.size());
  for (size_t i = 0; i < items.size(); ++i) {
    if (items[i]->object.resource.empty()) {
      all->messages[i] = loss_message(items[i]->text, cluster());
      continue;
    }
    auto event =
        kit::EventView::from(Payload::copy_of(as_bytes(items[i]->text)), context_.client.kinds());
    if (!event)
      all->status = Error(Code::kInternal, "a queued event is malformed");
    else if (i < detailed && (*event)->type() == wire::EventType::Modified && event->object())
      read_before(all, i, *std::move(event));
    else
      all->messages[i] = message_of(*event, {}, cluster(), context_.filter.changed);
  }
  all->finish_one();
}

// If the standbys or moves can't be read, the messages go without them.
void MessageSource::name_standbys(std::vector<Message> messages, Done done) {
  constexpr size_t kMaxReads = 50;
  auto all = std::make_shared<Gathering>(Gathering{std::move(done), std::move(messages), {}});
  for (Message& m : all->messages) {
    const std::optional<ObjectKey> key = storage_witness_of(m);
    if (!key || all->pending > kMaxReads) continue;
    ++all->pending;
    call(kit::request_for(wire::Verb::Get, *key),
         [this, all, &m, kind = key->kind](Result<kit::Answer> got) {
           const auto witness =
               got ? inquiry::object_in(*got, *kind, got->outcome().object()) : got.error();
           if (witness) add_storage_details(*witness, context_.ports.clock.wall_ns(), &m);
           all->finish_one();
         });
  }
  if (std::ranges::none_of(all->messages, reports_lost_node)) return all->finish_one();
  call(kit::request_for(wire::Verb::List, {&standbys::kind(), "", ""}),
       [this, all](Result<kit::Answer> got) {
         std::vector<Object> objects;
         for (const auto* item : Elements(got ? got->outcome().items() : nullptr)) {
           if (auto one = inquiry::object_in(*got, standbys::kind(), item->bytes()))
             objects.push_back(*one);
         }
         for (Message& m : all->messages) {
           if (reports_lost_node(m)) add_standbys(objects, context_, &m);
         }
         all->finish_one();
       });
}

// If the Pods can't be read, the message goes without them.
void MessageSource::name_applications(std::vector<Message> messages, Done done) {
  constexpr size_t kMaxNodes = 10;
  auto all = std::make_shared<Gathering>(Gathering{std::move(done), std::move(messages), {}});
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  for (Message& m : all->messages) {
    if (!reports_lost_node(m) || !context_.sees_problems_in || all->pending > kMaxNodes) continue;
    wire::RequestT request = kit::request_for(wire::Verb::List, {&kind, "", ""});
    request.operations[0]->field_selector = "spec.nodeName=" + m.name;
    request.operations[0]->revision = m.revision.value();
    request.operations[0]->match = wire::ListMatch::Exact;
    ++all->pending;
    call(std::move(request), [this, all, &m, &kind](Result<kit::Answer> got) {
      std::vector<Object> pods;
      for (const auto* item : Elements(got ? got->outcome().items() : nullptr)) {
        auto pod = inquiry::object_in(*got, kind, item->bytes());
        if (pod && context_.sees_problems_in(pod->ns())) pods.push_back(*pod);
      }
      add_applications(pods, &m);
      all->finish_one();
    });
  }
  all->finish_one();
}

void MessageSource::read_before(const std::shared_ptr<Gathering>& all, size_t index,
                                kit::EventView event) {
  wire::RequestT request = kit::request_for(
      wire::Verb::Get, {event.kind(), string_of(event->namespace_()), string_of(event->name())});
  request.operations[0]->revision = event.revision().value() - 1;
  request.operations[0]->match = wire::ListMatch::Exact;
  ++all->pending;
  call(std::move(request), [this, all, index, event = std::move(event)](Result<kit::Answer> got) {
    Result<Object> before =
        got ? inquiry::object_in(*got, *event.kind(), got->outcome().object()) : got.error();
    if (!before && kit::is_temporary(before.error()))
      all->status = Error(Code::kUnavailable, "reading old values: " + before.error().message);
    all->messages[index] =
        message_of(event, before ? *before : Object(), cluster(), context_.filter.changed);
    all->finish_one();
  });
}

void MessageSource::read_open_problems(Done done) {
  auto all = gather([this, done = std::move(done)](Result<std::vector<Message>> messages) {
    if (!messages) return done(std::move(messages));
    if (explainer_) explainer_->explain_again(&*messages);
    name_standbys(*std::move(messages), done);
  });
  const kit::EventFilter& filter = context_.filter;
  for (const char* resource : {"problems", "clusterproblems"}) {
    const schema::KindInfo& kind = schema::builtin_kind("kubus.io", resource);
    auto same = [&](const schema::KindInfo* k) {
      return subscriptions::is_problem(k) && k->resource == resource;
    };
    if (!filter.kinds.empty() && std::ranges::none_of(filter.kinds, same)) continue;
    bool in_one = kind.namespaced && filter.namespaces.size() == 1;
    list_problems(all, kind, in_one ? filter.namespaces[0] : "", "");
  }
  all->finish_one();
}

void MessageSource::list_problems(const std::shared_ptr<Gathering>& all,
                                  const schema::KindInfo& kind, const std::string& ns,
                                  const std::string& token) {
  wire::RequestT request = kit::request_for(wire::Verb::List, {&kind, ns, ""});
  request.operations[0]->continue_token = token;
  ++all->pending;
  call(std::move(request), [this, all, &kind, ns](Result<kit::Answer> got) {
    if (!got) all->status = got.error();
    const auto* items = got ? got->outcome().items() : nullptr;
    for (size_t i = 0; items != nullptr && i < items->size(); ++i) {
      const auto* bytes = items->Get(i)->bytes();
      auto message = bytes ? open_problem(kind, {bytes->data(), bytes->size()}) : std::nullopt;
      if (message) all->messages.push_back(*std::move(message));
    }
    if (std::string next = got ? string_of(got->outcome().continue_token()) : ""; !next.empty())
      list_problems(all, kind, ns, next);
    all->finish_one();
  });
}

// Filters and messages work on events, so this builds the event that would create the Problem now.
std::optional<Message> MessageSource::open_problem(const schema::KindInfo& kind,
                                                   ByteView bytes) const {
  auto problem = Object::from(kind, Payload::copy_of(bytes));
  if (!problem) return std::nullopt;
  wire::EventT added;
  added.type = wire::EventType::Added;
  added.revision = problem->revision().value();
  added.time = context_.ports.clock.wall_ns();
  added.actor = "controllers";
  added.group = kind.group;
  added.resource = kind.resource;
  added.namespace_ = problem->ns();
  added.name = problem->name();
  added.object.assign(bytes.begin(), bytes.end());
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::CreateEvent(builder, &added));
  auto event = kit::EventView::from(
      Payload::copy_of({builder.GetBufferPointer(), builder.GetSize()}), context_.client.kinds());
  kit::EventFilter filter = context_.filter;
  filter.changed.clear();
  if (!event || !filter.matches(*event) || (context_.also && !context_.also(*event)) ||
      !has_severity(*event, context_.severity))
    return std::nullopt;
  return message_of(*event, {}, cluster());
}

}  // namespace kubus::bridge
