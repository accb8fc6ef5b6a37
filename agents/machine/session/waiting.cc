#include "agents/machine/session/waiting.h"

#include "bus/kit/feed.h"
#include "schemas/bus/event_generated.h"

namespace kubus::machine {
namespace {

Error interrupted() {
  return {Code::kTimeout, "interrupted"};
}

struct Current {
  Object object;
  Revision revision;
};

Result<Current> current(Session& session, const ObjectKey& key) {
  auto page = session.list_all(*key.kind, key.ns, "", "metadata.name=" + key.name);
  if (!page) return page.error();
  return Current{page->items.empty() ? Object() : page->items[0], page->revision};
}

}  // namespace

Deadline::Deadline(Session& session, std::optional<bus::Duration> timeout) {
  if (timeout) timer_ = session.host().ports().clock.after(*timeout, [this] { passed_ = true; });
}

Status await_object(Session& session, const ObjectKey& key, const Deadline& deadline,
                    const std::function<bool(const Object&)>& done) {
  bool finished = false;
  while (!finished) {
    auto now = current(session, key);
    if (!now) return now.error();
    if (done(now->object)) return {};
    bool compacted = false;
    bus::LaneId lane{key.kind->group, key.kind->resource, key.ns, key.name, ""};
    kit::Feed feed(
        session.host().ports(), session.client(), lane, now->revision,
        [&](const kit::EventView& e) {
          auto object = e.object();
          bool deleted = e->type() == wire::EventType::Deleted;
          finished = finished || done(deleted || !object ? Object() : *object);
        },
        [&] { compacted = true; });
    if (!session.run_until([&] { return finished || compacted || deadline.passed(); }))
      return interrupted();
    if (!finished && deadline.passed()) return Error(Code::kTimeout, "timed out");
  }
  return {};
}

Status pause(Session& session, bus::Duration time, const Deadline& deadline) {
  bool passed = false;
  auto timer = session.host().ports().clock.after(time, [&] { passed = true; });
  if (!session.run_until([&] { return passed || deadline.passed(); })) return interrupted();
  return deadline.passed() ? Status(Error(Code::kTimeout, "timed out")) : Status();
}

}  // namespace kubus::machine
