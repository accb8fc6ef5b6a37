#include <optional>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "tests/sim/checkers/checkers.h"
#include "tests/sim/checkers/past.h"

namespace kubus::sim {
namespace {

void check_list(Cluster& cluster, Chronicle& chronicle, Story& story,
                const schema::KindInfo& kind) {
  std::optional<Result<kit::Page>> page;
  size_t known = chronicle.events().size();
  chronicle.client().list_all(kind, "", "", "", [&](auto p) { page.emplace(std::move(p)); });
  if (!cluster.world.run_until([&] { return page.has_value(); }, kPatience) || !*page)
    return story.wrong("reads", "a list of " + kind.resource +
                                    " fails: " + (page ? page->error().message : "no answer"));
  std::map<std::string, Revision> listed, there;
  for (const Object& o : (*page)->items) listed[o.key().str()] = o.revision();
  // The reply and the event of a Lease that was just renewed can overtake each other.
  size_t end = (*page)->revision.value();
  cluster.world.run_until([&] { return chronicle.events().size() >= end; }, kPatience);
  if (end < known) story.wrong("reads", "a list of " + kind.resource + " is out of date");
  for (const kit::EventView& event : chronicle.events()) {
    if (event.revision().value() > end || event.kind() != &kind) continue;
    std::string key = key_of(event.event()).str();
    there[key] = event.revision();
    if (event->type() == wire::EventType::Deleted) there.erase(key);
  }
  if (!kind.confidential && listed != there)
    story.wrong("reads", "a list of " + kind.resource + " differs from the sum of the events");
}

// Checks that no object is in a missing namespace.
void check_namespaces(Chronicle& chronicle, Story& story) {
  const auto* spaces = &schema::builtin_kind("", "namespaces");
  for (const auto& [key, object] : chronicle.state()) {
    if (!key.ns.empty() && chronicle.state().count({spaces, "", key.ns}) == 0)
      story.wrong("namespaces", key.str() + " outlived its namespace");
  }
}

// Checks one page of the history. Returns its number of events.
size_t check_page(Cluster& cluster, Chronicle& chronicle, Past& past, Story& story, size_t* at) {
  std::optional<Result<kit::Answer>> answer;
  Revision after = *at == 0 ? Revision() : chronicle.events()[*at - 1].revision();
  chronicle.client().call(kit::events_after_request({}, after),
                          [&](auto a) { answer.emplace(std::move(a)); });
  if (!cluster.world.run_until([&] { return answer.has_value(); }, kPatience) || !*answer ||
      !kit::status_of((*answer)->outcome())) {
    story.wrong("past", "the history after " + std::to_string(after.value()) + " cannot be read");
    return 0;
  }
  const auto* events = (*answer)->outcome().events();
  // The reply can overtake the event of a Lease that was just renewed.
  size_t end = *at + (events ? events->size() : 0);
  cluster.world.run_until([&] { return chronicle.events().size() >= end; }, kPatience);
  for (size_t i = 0; events && i < events->size(); ++i, ++*at) {
    const auto* bytes = events->Get(i)->bytes();
    ByteView read(bytes->data(), bytes->size());
    if (*at >= chronicle.events().size() || !past.is_true(read, Revision(*at + 1)))
      story.wrong("past",
                  "event " + std::to_string(*at + 1) + " differs from the one received live");
  }
  return events ? events->size() : 0;
}

}  // namespace

void check_reads(Cluster& cluster, Chronicle& chronicle, Past& past, Story& story) {
  for (const auto& kind : schema::builtin_registry().kinds()) {
    if (kind->stored) check_list(cluster, chronicle, story, *kind);
  }
  check_namespaces(chronicle, story);
  bool compacts = cluster.spec().keep_revisions < chronicle.events().size();
  if (compacts || cluster.spec().limits_size()) return;  // a part was compacted
  size_t at = 0;
  while (at < chronicle.events().size() && check_page(cluster, chronicle, past, story, &at) > 0) {
  }
  if (at != chronicle.events().size()) story.wrong("past", "the history is incomplete");
}

}  // namespace kubus::sim
