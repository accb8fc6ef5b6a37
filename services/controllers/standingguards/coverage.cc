#include "services/controllers/standingguards/coverage.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/references/references.h"
#include "services/history/undo/request.h"
#include "services/history/verdict/watched.h"

namespace kubus::controllers::standingguard {
namespace {

namespace json = boost::json;

class CoverageReader {
 public:
  CoverageReader(inquiry::Source& writer, Changes release, const std::vector<Object>& guards)
      : writer_(writer), release_(std::move(release)), guards_(guards) {}

  Result<std::optional<Coverage>> run() {
    if (Status s = find_readers(); !s) return s.error();
    if (Status s = add_unused_configuration(); !s) return s.error();
    std::set<ObjectKey> read;
    for (const auto& [workload, input] : reads_) read.insert(input);
    std::optional<guards::GuardedRelease> scope = scope_of(release_, read);
    if (!scope) return std::optional<Coverage>();
    const auto contents = contents_of(*scope);
    if (!contents) return contents.error();
    if (!scope->exemption && is_allowed(*contents))
      scope = {scope->revisions, {}, guards::Exemption::kAllowed};
    describe(*scope, *contents);
    return std::optional(std::move(out_));
  }

 private:
  void add_reader(const ObjectKey& workload, const json::object& value) {
    if (!guards::is_workload(*workload.kind)) return;
    for (const auto& reference : references::references_of(*workload.kind, value)) {
      if (is_configuration(reference.target)) reads_.emplace(workload, reference.target);
    }
  }

  Status find_readers() {
    const auto present = verdict::dependent_objects(writer_, release_.front().key.ns, Revision());
    if (!present) return present.error();
    for (const auto& [key, value] : *present) add_reader(key, value);
    for (const Change& change : release_) {
      if (!guards::is_workload(*change.key.kind)) continue;
      const auto former =
          inquiry::read_version(writer_, change.key, Revision(change.revision.value() - 1));
      if (!former) return former.error();
      if (*former)
        add_reader(change.key, codec::to_value(former->kind(), former->bytes()).as_object());
    }
    return {};
  }

  // Returns the author's last change of `input`, if the workload has had no new Pods since.
  Result<std::optional<Change>> unused_change(const ObjectKey& input, const Change& rollout) {
    const std::optional<Change> none;
    const Revision before(rollout.revision.value() - 1);
    const auto last = inquiry::versions_of(writer_, input, {.limit = 1, .to = before});
    if (!last) return is_hidden(last.error()) ? Result(none) : last.error();
    if (last->empty() || rollout.time_ns - last->front()->time() > undo::kMaxSlowPauseNs)
      return none;
    const std::optional<Change> change = change_of(last->front());
    if (!change || change->author != rollout.author || change->effect != Change::Effect::kEdits)
      return none;
    const auto since =
        inquiry::versions_of(writer_, rollout.key, {.after = change->revision, .to = before});
    if (!since) return since.error();
    auto rolls = [](const kit::EventView& event) {
      return std::ranges::any_of(strings_of(event->changed()), [](const std::string& path) {
        return path.starts_with("spec.template");
      });
    };
    return std::ranges::any_of(*since, rolls) ? none : change;
  }

  static bool is_hidden(const Error& error) {
    return error.code == Code::kForbidden || error.code == Code::kNotFound ||
           error.code == Code::kExpired;
  }

  Status add_unused_configuration() {
    Changes earlier;
    for (const Change& change : release_) {
      if (change.effect == Change::Effect::kCreates) continue;
      for (const auto& [workload, input] : reads_) {
        if (workload != change.key || std::ranges::count(release_, input, &Change::key) > 0)
          continue;
        const auto unused = unused_change(input, change);
        if (!unused) return unused.error();
        if (*unused) earlier.push_back(**unused);
      }
    }
    if (Status s = absorb_guards(&earlier); !s) return s;
    release_.insert(release_.end(), earlier.begin(), earlier.end());
    std::ranges::sort(release_, {}, &Change::revision);
    release_.erase(std::ranges::unique(release_, {}, &Change::revision).begin(), release_.end());
    return {};
  }

  // Two Guards of one change would both revert it.
  Status absorb_guards(Changes* earlier) {
    for (const Object& guard : guards_) {
      const auto other = guards::release_of(guard);
      const std::string state = guard.field("status.state").value_or("");
      auto is_covered = [&](const Change& one) {
        return std::ranges::binary_search(other->revisions, one.revision.value());
      };
      if (!other || (state != guards::kPending && state != guards::kWatching) ||
          std::ranges::none_of(*earlier, is_covered))
        continue;
      const auto events = inquiry::events_with_objects(writer_, other->revisions);
      if (!events) return events.error();
      for (const kit::EventView& event : *events) {
        if (auto change = change_of(event)) earlier->push_back(*std::move(change));
      }
      out_.absorbed.push_back(guard);
    }
    return {};
  }

  Result<guards::Contents> contents_of(const guards::GuardedRelease& scope) {
    guards::Contents out;
    for (const Change& change : release_) {
      if (!std::ranges::binary_search(scope.revertible, change.revision.value())) continue;
      const Revision former(change.revision.value() - 1);
      if (change.key.kind->confidential) {
        out.try_emplace(change.key, "", "", former).first->second.after_at = change.revision;
        continue;
      }
      const auto before = inquiry::read_version(writer_, change.key, former);
      const auto after = inquiry::read_version(writer_, change.key, change.revision);
      if (!before || !after) return (before ? after : before).error();
      out.try_emplace(change.key, guards::digest_of_content(*before)).first->second.after =
          guards::digest_of_content(*after);
    }
    std::set<ObjectKey> related;
    for (const auto& [workload, input] : reads_) {
      if (out.contains(workload) != out.contains(input))
        related.insert(out.contains(input) ? workload : input);
    }
    for (const ObjectKey& key : related) {
      if (key.kind->confidential) {
        out[key] = {.before_at = release_.back().revision, .after_at = release_.back().revision};
        continue;
      }
      const auto now = inquiry::read_version(writer_, key, Revision());
      if (!now && now.error().code != Code::kForbidden) return now.error();
      if (now) out[key] = {guards::digest_of_content(*now), guards::digest_of_content(*now)};
    }
    return out;
  }

  bool is_allowed(const guards::Contents& contents) const {
    return std::ranges::any_of(guards_, [&](const Object& guard) {
      if (!guard.annotation(guards::kAllowedAnnotation)) return false;
      const guards::Contents allowed = guards::contents_of(guard, writer_.kinds());
      auto changed = contents | std::views::filter([](const auto& one) {
                       return one.second.before != one.second.after;
                     });
      return !changed.empty() && std::ranges::all_of(changed, [&](const auto& one) {
        return allowed.contains(one.first) && allowed.at(one.first).after == one.second.after;
      });
    });
  }

  void describe(const guards::GuardedRelease& scope, const guards::Contents& contents) {
    constexpr size_t kMaxCauses = 4;
    out_.causes = scope.revisions;
    if (out_.causes.size() > kMaxCauses)
      out_.causes.erase(out_.causes.begin() + 1, out_.causes.end() - (kMaxCauses - 1));
    out_.release["revisions"] = json::array(scope.revisions.begin(), scope.revisions.end());
    if (scope.exemption) {
      out_.release["exemption"] = name_of(*scope.exemption);
      return;
    }
    out_.release["revertible"] = json::array(scope.revertible.begin(), scope.revertible.end());
    json::array& entries = out_.release["contents"].emplace_array();
    for (const auto& [key, content] : contents) {
      json::object entry{
          {"group", key.kind->group}, {"resource", key.kind->resource}, {"name", key.name}};
      if (key.kind->confidential) {
        entry["beforeRevision"] = content.before_at.value();
        entry["afterRevision"] = content.after_at.value();
      } else {
        entry["before"] = content.before;
        entry["after"] = content.after;
      }
      entries.push_back(std::move(entry));
    }
  }

  inquiry::Source& writer_;
  Changes release_;
  const std::vector<Object>& guards_;
  std::set<std::pair<ObjectKey, ObjectKey>> reads_;  // workloads, and the configuration of each
  Coverage out_;
};

}  // namespace

Result<std::optional<Coverage>> coverage_of(inquiry::Source& writer, Changes release,
                                            const std::vector<Object>& guards) {
  return CoverageReader(writer, std::move(release), guards).run();
}

}  // namespace kubus::controllers::standingguard
