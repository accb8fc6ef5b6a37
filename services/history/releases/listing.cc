#include "services/history/releases/listing.h"
#include "services/common/kinds/releases/releases.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/outline/health.h"
#include "services/history/references/references.h"
#include "services/history/releases/site_faults.h"
#include "services/history/undo/request.h"
#include "services/history/undo/step.h"

namespace kubus::releases {
namespace {

namespace json = boost::json;

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kSettledNs = 600 * kSecondNs;  // later faults don't count against a release
// The work of one page.
constexpr size_t kWindowReach = 1000, kMaxWindows = 5, kMaxInspected = 300, kMaxDescribed = 500;

Part::Role role_of(const kit::EventView& change) {
  std::string_view resource = change.builtin_resource();
  if (resource == "jobs") return Part::Role::kJob;
  if (resource == "configmaps" || resource == "secrets") return Part::Role::kConfiguration;
  if (resource == "deployments" || resource == "statefulsets" || resource == "daemonsets" ||
      resource == "cronjobs")
    return Part::Role::kWorkload;
  return Part::Role::kOther;
}

// Returns whether the change makes its command a release, unless its object has an owner.
bool makes_release(const Command& command, const kit::EventView& change) {
  if (change.builtin_resource() == "pods") return false;  // `helm test` creates some
  if (command.guard || (keeps_own_record(command.tool) && !command.application.empty()))
    return true;
  // Operators keep their state in ConfigMaps and Secrets.
  if (command.tool == Tool::kApi && !inquiry::by_person(change))
    return role_of(change) == Part::Role::kWorkload;
  std::string_view resource = change.builtin_resource();
  return role_of(change) != Part::Role::kOther || resource == "services" ||
         requests::is_route(resource);
}

std::vector<std::string> images_in(const kit::EventView& version) {
  std::vector<std::string> out;
  json::value object = inquiry::value_of(version, true);
  if (!object.is_object()) return out;
  const json::object& spec = references::pod_spec_of(*version.kind(), object.get_object());
  for (const char* list : {"containers", "initContainers"}) {
    for (const json::value& container : array_in(spec, list))
      out.push_back(string_in(container, "image"));
  }
  return out;
}

// Adds a change, which has its object, to the part of that object.
void add_part(const kit::EventView& change, Release* out) {
  auto part = std::ranges::find(out->parts, object_of(change), &Part::key);
  if (part == out->parts.end())
    part = out->parts.insert(part, {.key = object_of(change), .role = role_of(change)});
  if (undo::deletes(change)) {
    if (part->action == Part::Action::kCreated) return;  // a hook that has ended
    part->action = Part::Action::kDeleted;
  } else {
    if (change->type() == wire::EventType::Added) part->action = Part::Action::kCreated;
    part->images = images_in(change);
  }
  part->revision = change->revision();
}

// Returns whether the writes include the workloads and the configuration of the release, and the
// other objects that it has edited.
bool covers(const inquiry::Events& writes, const Release& release) {
  return std::ranges::all_of(release.parts, [&](const Part& part) {
    return part.role == Part::Role::kJob ||
           (part.role == Part::Role::kOther && part.action != Part::Action::kChanged) ||
           std::ranges::count(writes, part.key, object_of) > 0;
  });
}

bool is_finished(const kit::EventView& version) {
  auto object = version.object();
  if (!object) return false;
  outline::Phase phase = outline::condition_of(*object).phase;
  if (version.builtin_resource() == "jobs") return phase == outline::Phase::kFinished;
  const rollouts::Progress pods =
      rollouts::progress_of(codec::to_value(object->kind(), object->bytes()).as_object());
  return (phase == outline::Phase::kReady || phase == outline::Phase::kScaledToZero) &&
         pods.replaced() && !pods.waits_for_person();
}

class Lister {
 public:
  Lister(inquiry::Source& source, const Query& query, Revision oldest)
      : source_(source),
        query_(query),
        oldest_(oldest.value()),
        present_(source, Revision(), moment_at(source.now_ns())) {}

  Result<Listing> run(uint64_t since, uint64_t until) {
    Listing out{{}, until};
    for (size_t i = 0; i < kMaxWindows && out.next > since && !is_full(out); ++i) {
      auto window = read_window(source_, query_.ns, out.next, kWindowReach, true);
      if (!window) return window.error();
      window_ = *std::move(window);
      add_window(std::max(since, window_.cut), &out);
      if (!status_) return status_.error();
    }
    if (out.next <= since || query_.revision != 0) out.next = 0;
    return out;
  }

 private:
  static diagnosis::Moment moment_at(int64_t time_ns) {
    diagnosis::Moment out;
    out.now = time_ns / kSecondNs;
    out.patient = true;
    return out;
  }

  bool is_full(const Listing& page) const {
    return page.items.size() >= (query_.revision != 0 ? 1 : query_.limit) ||
           inspected_ >= kMaxInspected || described_ >= kMaxDescribed;
  }

  // Returns no events if they are gone or hidden. Any other error fails the listing.
  inquiry::Events readable(Result<inquiry::Events> events) {
    if (events) return *std::move(events);
    Code code = events.error().code;
    if (code != Code::kNotFound && code != Code::kExpired && code != Code::kForbidden)
      status_ = events.error();
    return {};
  }

  void add_window(uint64_t after, Listing* out) {
    for (auto command = window_.commands.rbegin();
         command != window_.commands.rend() && command->revision() > after && status_; ++command) {
      if (query_.revision != 0 ? !command->includes(query_.revision)
                               : command->revision() > out->next)
        continue;
      std::optional<Release> release = describe(*command);
      out->next = command->revision();
      if (described_ >= kMaxDescribed || (release && is_full(*out))) return;
      if (!release) continue;
      for (Part& part : release->parts) {
        inspect(&part);
        inspect_requests(command->changes.front()->time(), &part);
      }
      add_guard(&*release);
      release->ended_early = has_ended_early(release->command.changes.back());
      add_undo(&*release);
      out->items.push_back(*std::move(release));
    }
    out->next = after;
  }

  // Returns nullopt if the command is no release, or if the query doesn't select it.
  std::optional<Release> describe(const Command& command) {
    auto counts = [&](const kit::EventView& change) { return makes_release(command, change); };
    if (std::ranges::none_of(command.changes, counts)) return std::nullopt;
    Release out;
    out.commit = commit_in(text_of(command.changes.front()->request_id()));
    bool is_sync = command.tool == Tool::kFlux || command.tool == Tool::kArgoCd;
    if (!is_sync && !out.commit.hash.starts_with(query_.commit)) return std::nullopt;
    ++described_;
    out.command = command;
    std::vector<uint64_t> revisions;
    for (const kit::EventView& change : command.changes) {
      if (!is_helm_record(change) && !undo::is_record(change.builtin_resource()))
        revisions.push_back(change->revision());
    }
    bool is_release = command.helm.has_value();
    if (command.helm) out.applications.insert({"helm", command.helm->ns, command.application});
    for (const auto& change : readable(inquiry::events_with_objects(source_, revisions))) {
      add_part(change, &out);
      json::object metadata = object_in(undo::object_or_metadata(change), "metadata");
      is_release |= counts(change) && array_in(metadata, "ownerReferences").empty();
      Application application = application_in(metadata);
      if (application.name.empty() && role_of(change) == Part::Role::kWorkload)
        application = {"workload", string_of(change->namespace_()), string_of(change->name())};
      // Hooks have at most the label of their release.
      if (command.tool == Tool::kHelm && application.type == "label") application.type = "helm";
      if (!application.ns.empty()) out.applications.insert(application);
    }
    if (!is_release) return std::nullopt;
    if (!query_.application.empty() &&
        std::ranges::count(out.applications, query_.application, &Application::name) == 0)
      return std::nullopt;
    if (is_sync && query_.synced_commit && !revisions.empty())
      out.commit.hash = query_.synced_commit(source_, revisions.back());
    if (!out.commit.hash.starts_with(query_.commit)) return std::nullopt;
    return out;
  }

  // Returns the last version up to a revision, also of a deleted object. 0: up to now.
  std::optional<kit::EventView> version_at(const ObjectKey& key, uint64_t revision) {
    auto last = readable(inquiry::versions_of(
        source_, key, {.limit = 1, .after = {}, .to = Revision(revision), .with_previous = true}));
    if (last.empty() || !last[0].object() || inquiry::is_pruned(last[0])) return std::nullopt;
    return last[0];
  }

  void inspect(Part* part) {
    bool runs = part->role == Part::Role::kWorkload || part->role == Part::Role::kJob;
    if (!runs || part->action == Part::Action::kDeleted) return;
    ++inspected_;
    if (part->action == Part::Action::kChanged) {
      if (auto former = version_at(part->key, part->revision - 1)) {
        part->former_images = images_in(*former);
        part->by_compose = inquiry::provenance_of(*former).by_compose;
      }
    }
    if (part->key.kind->builtin_resource() != "cronjobs") part->state = state_of(*part);
  }

  // Returns the first change of the next release in the part's namespace, or null.
  const kit::EventView* next_release_beside(const Part& part) const {
    for (const Command& later : window_.commands) {
      auto counts = [&](const kit::EventView& change) {
        return text_of(change->namespace_()) == part.key.ns && makes_release(later, change);
      };
      if (later.revision() > part.revision && std::ranges::any_of(later.changes, counts))
        return &later.changes.front();
    }
    return nullptr;
  }

  // Ready Pods can fail all requests, as when an undo returns to code that no longer fits the data.
  void inspect_requests(int64_t released_ns, Part* part) {
    if (part->role != Part::Role::kWorkload || part->state != Part::State::kDone) return;
    const kit::EventView* next = next_release_beside(*part);
    const int64_t next_ns = next != nullptr ? (*next)->time() : INT64_MAX;
    // A Problem opens a while after its start, and so maybe after an unrelated release.
    for (const kit::EventView* end : std::set{next, successor_of(*part)}) {
      const int64_t end_ns = end != nullptr ? (*end)->time() : source_.now_ns();
      Result<Revision> at = Revision(end != nullptr ? (*end)->revision() - 1 : window_.end);
      if (end_ns > released_ns + kSettledNs)
        at = inquiry::revision_of(source_, {.time_ns = released_ns + kSettledNs});
      if (!at) continue;
      diagnosis::SourceView past(source_, *at, moment_at(end_ns));
      part->requests =
          std::max(part->requests, judge_sites(*at ? past : present_, part->key,
                                               released_ns / kSecondNs, next_ns / kSecondNs));
    }
  }

  // Returns the first change of the next command that replaces the part's Pods, or null. That
  // command's migration can break the Pods before it replaces them.
  const kit::EventView* successor_of(const Part& part) const {
    auto next = std::ranges::find_if(window_.changes, [&](const kit::EventView& later) {
      auto in_template = [](const std::string& path) { return path.starts_with("spec.template"); };
      return later->revision() > part.revision && object_of(later) == part.key &&
             (later->type() == wire::EventType::Added || undo::deletes(later) ||
              std::ranges::any_of(strings_of(later->changed()), in_template));
    });
    if (next == window_.changes.end()) return nullptr;
    for (const Command& command : window_.commands) {
      if (command.revision() > part.revision && command.includes((*next)->revision()))
        return &command.changes.front();
    }
    return &*next;
  }

  // Judges a workload or Job as it was before its successor, or as it is now.
  Part::State state_of(const Part& part) {
    using enum Part::State;
    const kit::EventView& own =
        *std::ranges::find(window_.changes, Revision(part.revision), &kit::EventView::revision);
    const kit::EventView* next = successor_of(part);
    uint64_t end = next != nullptr ? (*next)->revision() - 1 : window_.end;
    auto last = version_at(part.key, end);
    if (!last) return kUnknown;
    if (outline::condition_of(last->object().value_or(Object())).phase == outline::Phase::kFailed)
      return kFailed;
    bool is_deleted = (*last)->type() == wire::EventType::Deleted;
    // A Pod without a probe is ready between its crashes.
    bool is_new = end == 0 && !is_deleted && source_.now_ns() < own->time() + kSettledNs;
    if (is_new && fails(present_, *last, own)) return kFailed;
    if (is_finished(*last)) return kDone;
    // A fault that comes much later doesn't count against the release.
    auto settled = inquiry::revision_of(source_, {.time_ns = own->time() + kSettledNs});
    if (!settled || (*last)->revision() <= oldest_) return kUnknown;
    if (*settled < last->revision()) {
      auto then = version_at(part.key, settled->value());
      if (then && is_finished(*then)) return kDone;
    }
    if (is_deleted) return kReplaced;
    if (end == 0) return fails(present_, *last, own) ? kFailed : kRunning;
    if (next == nullptr) return kUnknown;
    diagnosis::SourceView past(source_, Revision(end), moment_at((*next)->time()));
    return fails(past, *last, own) ? kFailed : kReplaced;
  }

  // The failing Pods of an earlier release don't count against its repair.
  bool fails(diagnosis::SourceView& view, const kit::EventView& version,
             const kit::EventView& change) {
    auto finding = diagnosis::diagnose(view, version.object().value_or(Object()));
    if (!view.status()) readable(view.status().error());
    // Calls also fail by the fault of a backend.
    if (!finding || finding->reason == diagnosis::Reason::kCallsFailing) return false;
    return !finding->pod ||
           finding->pod.meta().creation_timestamp().value_or(0) >= change->time() / kSecondNs;
  }

  bool has_ended_early(const kit::EventView& change) {
    const std::string name = releasing::release_in_source(text_of(change->source()));
    if (name.empty()) return false;
    const auto last = version_at({&releasing::kind(), string_of(change->namespace_()), name}, 0);
    const Object object = last ? last->object().value_or(Object()) : Object();
    return object && releasing::has_left_writes(object);
  }

  void add_guard(Release* release) {
    Command& command = release->command;
    // The Guard ends its request, and can be in another namespace.
    if (!command.guard && !query_.ns.empty() && command.tool == Tool::kKubus) {
      auto request = readable(undo::changes_with(source_, command.changes.back()->revision(),
                                                 undo::UndoScope::kRequest));
      if (!request.empty() && request.back().builtin_resource() == "guards")
        command.guard = object_of(request.back());
    }
    if (!command.guard) return;
    GuardResult& out = release->guard.emplace();
    if (auto last = version_at(*command.guard, 0)) {
      json::object status = object_in(inquiry::value_of(*last, true), "status");
      out = {string_in(status, "state"), string_in(status, "reason"), flag_in(status, "partial")};
      // Compose changes what a migration needs before the Guard's transaction.
      out.partial |=
          !command.has_standing_guard && std::ranges::any_of(release->parts, [&](const Part& part) {
            return part.role == Part::Role::kWorkload &&
                   std::cmp_less(part.revision, number_in(status, "firstRevision"));
          });
      if (guards::has_ended(out.state)) return;
      bool is_deleted = (*last)->type() == wire::EventType::Deleted;
      if (!is_deleted && (*last)->revision() > oldest_) return;
      out = {};
      if (is_deleted) out = {std::string(guards::kKept), "Deleted"};
    }
    // Compaction drops a Guard's status, but keeps the writes of its revert.
    auto reverts = [](const kit::EventView& write) { return undo::undone_by(write).has_value(); };
    if (std::ranges::any_of(command.guard_writes, reverts))
      out = {std::string(guards::kReverted), "", !covers(command.guard_writes, *release)};
  }

  bool undoes(const Command& undo, const Command& command) const {
    auto range = undo::undone_by(undo.changes.front());
    if (!range || undo.revision() <= command.revision()) return false;
    if (std::ranges::count(command.changes, Revision(range->last), &kit::EventView::revision) > 0)
      return true;
    // The range is a command, or the changes of one author.
    if (command.revision() < range->first || command.revision() > range->last) return false;
    auto is_range = [&](const Command& other) {
      return other.revision() != command.revision() && other.revision() == range->first &&
             other.includes(range->last);
    };
    if (std::ranges::any_of(window_.commands, is_range)) return false;
    auto last =
        std::ranges::find(window_.changes, Revision(range->last), &kit::EventView::revision);
    if (last != window_.changes.end() && !command.includes(range->last) &&
        inquiry::author_name(*last) != inquiry::author_name(command.changes.front()))
      return false;
    return std::ranges::find_first_of(undo.changes, command.changes, {}, object_of, object_of) !=
           undo.changes.end();
  }

  void add_undo(Release* release) const {
    std::vector<const Command*> in_force;  // an undo can be undone too
    inquiry::Events writes = release->command.guard_writes;
    for (auto undo = window_.commands.rbegin(); undo != window_.commands.rend(); ++undo) {
      auto cancels = [&](const Command* later) { return undoes(*later, *undo); };
      if (undo->tool != Tool::kUndo || std::ranges::any_of(in_force, cancels)) continue;
      in_force.push_back(&*undo);
      if (!undoes(*undo, release->command)) continue;
      release->undone_at = undo->revision();
      writes.insert(writes.end(), undo->changes.begin(), undo->changes.end());
    }
    release->undone_in_part = release->undone_at != 0 && !covers(writes, *release);
  }

  inquiry::Source& source_;
  const Query& query_;
  uint64_t oldest_;  // earlier revisions were compacted
  diagnosis::SourceView present_;
  Window window_;
  size_t inspected_ = 0;  // workloads and Jobs
  size_t described_ = 0;  // commands
  Status status_;
};

}  // namespace

Result<Listing> list_releases(inquiry::Source& source, const Query& query, inquiry::Notes* notes) {
  auto range = inquiry::history_range(source);
  if (!range) return range.error();
  inquiry::LongReach all(source);
  auto since = inquiry::resolve_start(all, query.since, {}, notes);
  if (!since) return since.error();
  auto until = query.revision != 0 ? inquiry::revision_of(all, {.revision = query.revision})
                                   : inquiry::resolve_end(all, query.until, {}, notes);
  if (!until) return until.error();
  auto out = Lister(source, query, range->oldest).run(since->value(), until->value());
  if (!out || query.revision == 0 || !out->items.empty()) return out;
  return Error(Code::kNotFound,
               fmt::format("revision {} is not part of a release that you may read{}{}",
                           query.revision, query.ns.empty() ? "" : " in namespace ", query.ns));
}

json::object to_json(const Listing& listing) {
  json::object out;
  json::array& items = out["items"].emplace_array();
  for (const Release& release : listing.items) items.push_back(to_json(release));
  if (listing.next != 0) out["next"] = listing.next;
  return out;
}

}  // namespace kubus::releases
