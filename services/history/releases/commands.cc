#include "services/history/releases/commands.h"

#include <algorithm>
#include <array>
#include <utility>

#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/delegation.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/people.h"
#include "services/history/outline/asking.h"
#include "services/history/undo/request.h"
#include "services/history/undo/step.h"

namespace kubus::releases {
namespace {

namespace json = boost::json;

json::object metadata_of(const kit::EventView& change) {
  return object_in(undo::object_or_metadata(change), "metadata");
}

// When a tool applies an object, relative to the ordinary objects of a release.
struct Hook {
  bool before = false, after = false;
};

Hook hook_of(const kit::EventView& change) {
  json::object marks = object_in(metadata_of(change), "annotations");
  std::string phases =
      to_lower(string_in(marks, "helm.sh/hook") + string_in(marks, "argocd.argoproj.io/hook"));
  return {phases.find("pre") != phases.npos, phases.find("post") != phases.npos};
}

// Helm and the GitOps tools don't mark their requests. Without Helm's record, the order and the
// times of the changes show where a command ends.
bool continues(const Command& command, const kit::EventView& change) {
  if (command.helm) return command.helm->is_pending();
  Hook next = hook_of(change), last = hook_of(command.changes.back());
  if (next.before && !next.after && !last.before) return false;
  int64_t pause = change->time() - command.changes.back()->time();
  if (pause > (last.before || next.after ? undo::kMaxSlowPauseNs : undo::kMaxPauseNs)) return false;
  if (undo::deletes(change) && (next.before || next.after)) return true;
  // A command writes each object once.
  return std::ranges::none_of(command.changes, [&](const kit::EventView& earlier) {
    return text_of(earlier->uid()) == text_of(change->uid()) ||
           (!undo::deletes(earlier) && object_of(earlier) == object_of(change));
  });
}

class Grouping {
 public:
  void add(const kit::EventView& change) {
    const auto sender = guards::delegator_of(text_of(change->actor()), text_of(change->source()));
    if (sender && sender->kind->builtin_resource() == "standingguards")
      return add_standing_write(change);
    auto guard = guards::guard_behind(text_of(change->actor()), text_of(change->source()));
    if (change.builtin_resource() == "guards" && change->type() != wire::EventType::Added)
      guard = object_of(change);
    if (guard) return add_guard_write(*guard, change);
    Tool tool = tool_of(change);
    if (keeps_own_record(tool)) return add_unmarked(tool, change);
    add_marked(tool, change);
  }

  std::vector<Command> finish() {
    for (Command& command : commands_) {
      if (command.tool == Tool::kCompose) add_preparations(&command);
    }
    return std::move(commands_);
  }

 private:
  static std::string_view run_of(const kit::EventView& change) {
    std::string_view group = kit::group_of(text_of(change->request_id()));
    return group.substr(std::min(group.find(kRunMark), group.size()));
  }

  template <class Test>
  Command* latest(const Test& test) {
    auto found = std::find_if(commands_.rbegin(), commands_.rend(), test);
    return found == commands_.rend() ? nullptr : &*found;
  }

  // A standing guard creates a Guard afterwards, and names changes of the release as its causes.
  void add_standing_write(const kit::EventView& write) {
    if (write->type() != wire::EventType::Added) return;
    for (const uint64_t cause : inquiry::causes_of(write)) {
      Command* command = latest([&](const Command& one) { return one.includes(cause); });
      if (command == nullptr) continue;
      command->guard = object_of(write);
      command->has_standing_guard = true;
    }
  }

  void add_guard_write(const ObjectKey& guard, const kit::EventView& write) {
    Command* command = latest([&](const Command& one) { return one.guard == guard; });
    // The Guard's creation isn't visible if the Guard is in another namespace.
    auto reverted = undo::undone_by(write);
    if (command == nullptr && reverted) {
      command = latest([&](const Command& one) {
        return !one.guard && one.changes.back()->revision() >= reverted->first &&
               std::ranges::count(one.changes, object_of(write), object_of) > 0 &&
               inquiry::has_author(one.changes.front(), text_of(write->user()));
      });
    }
    if (command == nullptr) return;
    command->guard = guard;
    command->guard_writes.push_back(write);
  }

  void add_marked(Tool tool, const kit::EventView& change) {
    std::string_view id = text_of(change->request_id());
    if (undo::is_push(change) || (tool != Tool::kCompose && !run_of(change).empty()))
      return preparations_.push_back(change);
    if (id.find(kit::kNoUndoGroupPrefix) != id.npos) return;
    Command* command = latest(
        [&](const Command& one) { return undo::continues_command(one.changes.back(), change); });
    if (command == nullptr) command = &commands_.emplace_back(Command{tool});
    command->changes.push_back(change);
    if (change.builtin_resource() == "guards") command->guard = object_of(change);
  }

  void add_unmarked(Tool tool, const kit::EventView& change) {
    json::object metadata = metadata_of(change);
    std::string name = application_in(metadata).name;
    std::string tracked =
        string_in(value_in(metadata, "annotations"), "argocd.argoproj.io/tracking-id");
    if (tool == Tool::kArgoCd && !tracked.empty()) name = tracked.substr(0, tracked.find(':'));
    std::string owner = string_in(value_in(metadata, "labels"), "kustomize.toolkit.fluxcd.io/name");
    if (inquiry::gitops_tool_of(change) == inquiry::GitOpsTool::kFluxKustomize) name = owner;
    std::optional<HelmRecord> record;
    if (is_helm_record(change)) {
      const json::object& labels = object_in(metadata, "labels");
      name = text_in(labels, "name");
      record = {string_of(change->namespace_()),
                parse_integer<uint64_t>(text_in(labels, "version")).value_or(0),
                undo::deletes(change) ? "uninstalled" : string_in(labels, "status")};
    }
    // Flux can keep its records in another namespace than the release's.
    std::string home =
        string_in(value_in(metadata, "annotations"), "meta.helm.sh/release-namespace");
    if (tool != Tool::kHelm) home.clear();
    if (record) home = record->ns;
    // Hooks often lack the name of their release.
    Command* command = latest([&](const Command& one) {
      if (one.helm && !home.empty() && one.helm->ns != home) return false;
      return one.tool == tool && text_of(one.changes.front()->user()) == text_of(change->user()) &&
             (name.empty() || one.application.empty() || one.application == name);
    });
    bool starts = command == nullptr || !continues(*command, change);
    if (record && record->is_pending())
      starts = starts || !command->helm || command->helm->version != record->version;
    // Helm also prunes and supersedes its earlier records.
    if (starts && record && !record->is_pending()) return;
    if (starts) command = &commands_.emplace_back(Command{.tool = tool, .helm = record});
    if (record && command->helm && command->helm->version == record->version)
      command->helm = record;
    if (!name.empty()) command->application = name;
    command->changes.push_back(change);
  }

  // The registry records a push in a request of its own, so only its author and time link it.
  void add_preparations(Command* command) {
    const kit::EventView& first = command->changes.front();
    auto is_foreign = [&](const kit::EventView& one) {
      if (inquiry::author_name(one) != inquiry::author_name(first)) return true;
      if (!undo::is_push(one)) return run_of(one) != run_of(first);
      return one.revision() > first.revision() ||
             first->time() - one->time() > undo::kMaxSlowPauseNs;
    };
    auto own = std::stable_partition(preparations_.begin(), preparations_.end(), is_foreign);
    command->preparations.assign(own, preparations_.end());
    preparations_.erase(own, preparations_.end());
  }

  std::vector<Command> commands_;
  inquiry::Events preparations_;
};

enum class Side : uint8_t { kOldest, kNewest };

// Returns the revisions of up to `count` changes at one side of the question's range, in order.
Result<std::vector<uint64_t>> changes_at(inquiry::Source& source, outline::Question question,
                                         Side side, size_t count, bool waits) {
  std::vector<uint64_t> out;
  auto answer = outline::ask_store(source, question, waits);
  if (!answer) return answer.error();
  json::array markers = array_in(*answer, "markers");
  if (side == Side::kNewest) std::ranges::reverse(markers);
  // A marker of a long list stands for several changes. Adjacent markers are resolved together.
  for (const json::value* next = markers.begin(); next != markers.end() && out.size() < count;) {
    int64_t first = INT64_MAX, last = 0, changes = 0;
    if (number_in(next, "count") == 1) {
      out.push_back(number_in(next++, "revision"));
      continue;
    }
    do {
      int64_t revision = number_in(next, "revision");
      first = std::min(first, number_in(value_in(next, "first"), "revision", revision));
      last = std::max(last, revision);
      changes += number_in(next, "count");
    } while (++next != markers.end() &&
             std::cmp_less_equal(changes + number_in(next, "count"), question.buckets));
    // The halves ensure progress, also if all these changes have the same time.
    int64_t middle = first + (last - first) / 2;
    std::array halves{std::pair(first - 1, middle), std::pair(middle, last)};
    if (side == Side::kNewest) std::ranges::reverse(halves);
    for (size_t i = 0; i < halves.size() && out.size() < count; ++i) {
      std::tie(question.since, question.until) = halves[i];
      auto part = changes_at(source, question, side, count - out.size(), waits);
      if (!part) return part;
      out.insert(out.end(), part->begin(), part->end());
    }
  }
  std::ranges::sort(out);
  return out;
}

// Returns the events. Only the changes that are grouped by their metadata have objects.
Result<inquiry::Events> events_of(inquiry::Source& source, const std::vector<uint64_t>& revisions) {
  constexpr ptrdiff_t kPerRead = 100;  // always fit into a page
  inquiry::Events out;
  std::vector<uint64_t> unmarked;
  for (auto next = revisions.begin(); next != revisions.end();) {
    auto end = next + std::min(kPerRead, revisions.end() - next);
    auto events = inquiry::trace(source, {std::exchange(next, end), end}, {});
    if (!events) return events;
    for (const kit::EventView& event : *events) {
      if (event.kind() == nullptr) continue;
      if (keeps_own_record(tool_of(event)) && !undo::is_definition(object_of(event))) {
        unmarked.push_back(event->revision());
      } else {
        out.push_back(event);
      }
    }
  }
  auto whole = inquiry::events_with_objects(source, unmarked);
  if (!whole) return whole;
  out.insert(out.end(), whole->begin(), whole->end());
  std::ranges::sort(out, {}, &kit::EventView::revision);
  return out;
}

}  // namespace

ObjectKey object_of(const kit::EventView& change) {
  return {change.kind(), string_of(change->namespace_()), string_of(change->name())};
}

bool is_helm_record(const kit::EventView& change) {
  return text_of(change->name()).starts_with(undo::kHelmRecords);
}

Application application_in(JsonFields metadata) {
  struct Mark {
    const char *type, *section, *key;
  };
  constexpr Mark kMarks[] = {{"compose", "labels", "kubus.io/compose-project"},
                             {"helm", "annotations", "meta.helm.sh/release-name"},
                             {"label", "labels", "app.kubernetes.io/instance"},
                             {"label", "labels", "kustomize.toolkit.fluxcd.io/name"}};
  for (const Mark& mark : kMarks) {
    std::string name = string_in(value_in(metadata, mark.section), mark.key);
    if (!name.empty()) return {mark.type, string_in(metadata, "namespace"), name};
  }
  return {};
}

std::vector<uint64_t> Command::revisions() const {
  std::vector<uint64_t> out;
  for (const inquiry::Events* list : {&preparations, &changes, &guard_writes}) {
    for (const kit::EventView& event : *list) out.push_back(event->revision());
  }
  std::ranges::sort(out);
  return out;
}

bool Command::includes(uint64_t revision) const {
  return std::ranges::binary_search(revisions(), revision);
}

Result<Window> read_window(inquiry::Source& source, const std::string& ns, uint64_t revision,
                           size_t reach, bool waits) {
  outline::Question question;
  question.timeline = question.programs = question.older = true;
  question.workloads = false;
  question.buckets = outline::kMaxBuckets;
  question.ns = ns;
  question.until = revision;
  auto revisions = changes_at(source, question, Side::kNewest, reach, waits);
  if (!revisions) return revisions.error();
  question.since = std::exchange(question.until, 0);
  auto later = changes_at(source, question, Side::kOldest, reach, waits);
  if (!later) return later.error();
  Window out;
  if (revisions->size() == reach) out.cut = (*revisions)[reach / 4];
  if (later->size() == reach) out.end = later->back();
  revisions->insert(revisions->end(), later->begin(), later->end());
  auto changes = events_of(source, *revisions);
  if (!changes) return changes.error();
  out.changes = *std::move(changes);
  Grouping grouping;
  for (const kit::EventView& change : out.changes) grouping.add(change);
  out.commands = grouping.finish();
  return out;
}

}  // namespace kubus::releases
