#include "services/history/undo/request.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "bus/actors.h"
#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/kept/purges.h"
#include "services/history/inquiry/identity.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/undo/past.h"
#include "services/history/undo/undo.h"

namespace kubus::undo {
namespace {

constexpr uint64_t kFirstWindow = 16, kMaxWindow = 1000;  // revisions of one read
// Revisions between two changes that the reader may see.
constexpr uint64_t kMaxGapInRequest = 512, kMaxGapInCommand = 200'000, kMaxGapNearby = 1000;
constexpr uint64_t kMaxSearched = 500'000;  // revisions, for the last change by a person

int64_t max_pause_in(std::string_view group) {
  return group.find(kit::kSlowGroupPrefix) != group.npos ? kMaxSlowPauseNs : kMaxPauseNs;
}

// Returns whether `e` has the sender of `own`, and is in the group or, with "", in the same
// request.
bool is_sibling(const kit::EventView& e, const kit::EventView& own, std::string_view group) {
  if (text_of(e->actor()) != text_of(own->actor()) || text_of(e->user()) != text_of(own->user()))
    return false;
  std::string_view id = text_of(e->request_id());
  return group.empty() ? id == text_of(own->request_id()) : kit::group_of(id) == group;
}

// Returns the readable events from `first` to `last`, without objects.
Result<inquiry::Events> events_between(inquiry::Source& source, uint64_t first, uint64_t last) {
  constexpr size_t kMaybeFull = size_t{256} << 10;  // bytes of a page
  inquiry::Events out;
  while (first <= last) {
    std::vector<uint64_t> revisions(last - first + 1);
    std::iota(revisions.begin(), revisions.end(), first);
    auto page = inquiry::trace(source, revisions, {});
    if (!page) return page.error();
    size_t bytes = 0;
    for (const kit::EventView& e : *page) bytes += e.payload().size();
    out.insert(out.end(), page->begin(), page->end());
    if (bytes < kMaybeFull) break;
    first = page->back().revision().value() + 1;
  }
  return out;
}

// Reads the history from a revision in one direction, in growing windows.
class Walk {
 public:
  Walk(inquiry::Source& source, uint64_t start, bool forward)
      : source_(source), at_(start), forward_(forward) {}

  bool reached(uint64_t end) const { return forward_ ? at_ >= end : at_ <= end; }

  // Returns the next events, nearest first, and none behind `end`.
  Result<inquiry::Events> next(uint64_t end) {
    uint64_t count = std::min(window_, forward_ ? end - at_ : at_ - end);
    uint64_t first = forward_ ? at_ + 1 : at_ - count;
    auto events = events_between(source_, first, first + count - 1);
    if (events && !forward_) std::reverse(events->begin(), events->end());
    at_ = forward_ ? at_ + count : first;
    window_ = std::min(window_ * 4, kMaxWindow);
    return events;
  }

 private:
  inquiry::Source& source_;
  uint64_t at_, window_ = kFirstWindow;
  bool forward_;
};

class Siblings {
 public:
  Siblings(inquiry::Source& source, kit::EventView own, inquiry::HistoryRange range,
           UndoScope scope)
      : source_(source), own_(std::move(own)), range_(range), scope_(scope) {
    if (scope != UndoScope::kRequest) group_ = kit::group_of(text_of(own_->request_id()));
  }

  Status collect(bool forward, inquiry::Events* out) {
    Walk walk(source_, own_.revision().value(), forward);
    for (uint64_t end = reach_of(own_, forward); !walk.reached(end);) {
      auto events = walk.next(end);
      if (!events) return events.error();
      size_t known = out->size();
      for (const kit::EventView& e : *events) {
        if (is_sibling(e, own_, group_)) {
          out->push_back(e);
        } else if (group_.empty()) {
          return {};  // the revisions of a request are consecutive
        }
      }
      if (out->size() > known) end = reach_of(out->back(), forward);
    }
    return {};
  }

 private:
  // Returns the farthest revision at which the change next to `e` can be.
  uint64_t reach_of(const kit::EventView& e, bool forward) {
    uint64_t at = e.revision().value();
    uint64_t gap = scope_ == UndoScope::kNearby ? kMaxGapNearby : kMaxGapInCommand;
    if (group_.empty()) gap = kMaxGapInRequest;
    uint64_t end = forward ? std::min(at + gap, range_.newest.value())
                           : std::max(at - std::min(at, gap), range_.oldest.value() + 1);
    if (group_.empty()) return end;
    int64_t pause = max_pause_in(group_);
    // Fails if the time is outside of the history, which then is the limit.
    auto paused =
        inquiry::revision_of(source_, {.time_ns = e->time() + (forward ? pause : -pause)});
    // A clock that was set back shows a time again, at a later revision.
    if (!paused || (!forward && paused->value() > at)) return end;
    return forward ? std::min(end, paused->value()) : std::max(end, paused->value());
  }

  inquiry::Source& source_;
  kit::EventView own_;
  inquiry::HistoryRange range_;
  UndoScope scope_;
  std::string group_;
};

// A Guard that keeps a command sends the deletions that the command has postponed. If `request` is
// that, returns the command's first revision, and otherwise 0.
Result<uint64_t> start_of_finished_command(inquiry::Source& source,
                                           const inquiry::Events& request) {
  const kit::EventView& last = request.back();
  auto guard = guards::guard_behind(text_of(last->actor()), text_of(last->source()));
  if (!guard || request.size() == 1) return uint64_t{0};
  auto object = past_value(source, *guard, last.revision());
  if (!object && object.error().code != Code::kExpired && object.error().code != Code::kForbidden)
    return object.error();
  if (!object || text_in(value_in(*object, "status"), "state") != guards::kKept) return uint64_t{0};
  return static_cast<uint64_t>(number_in(value_in(*object, "status"), "firstRevision"));
}

// Only the move's last status shows whether its target was the standby.
bool is_switch_to_standby(inquiry::Source& source, const kit::EventView& e) {
  const ObjectKey key{&schema::builtin_kind("kubus.io", "volumemoves"), string_of(e->namespace_()),
                      string_of(e->name())};
  inquiry::VersionRange range;
  range.limit = 2;  // the newest may be its deletion
  const auto versions = inquiry::versions_of(source, key, range);
  return versions && std::ranges::any_of(*versions, [&](const kit::EventView& version) {
           const auto move = past_value(source, key, version.revision());
           return move && !text_in(value_in(*move, "status"), "standby").empty();
         });
}

// Whose changes `last` means. A pipeline that takes its release back must never revert the repair
// that a person has made, and a person means no operator's write.
class DefaultAuthors {
 public:
  static Result<DefaultAuthors> of_reader(inquiry::Source& source) {
    auto name = inquiry::name_of_reader(source);
    if (!name && name.error().code == Code::kForbidden) return DefaultAuthors();
    if (!name) return name.error();
    DefaultAuthors out;
    if (inquiry::author_of("gateway", *name) == inquiry::Author::kProgram ||
        inquiry::author_of(*name, "") == inquiry::Author::kProgram)
      out.program_ = *name;
    return out;
  }

  bool made(const kit::EventView& e) const {
    return program_.empty() ? inquiry::by_person(e)
                            : inquiry::is_authored(e) && inquiry::has_author(e, program_);
  }
  bool made_undoable(inquiry::Source& source, const kit::EventView& e) const {
    // Whoever wants to take back a move or a revert must not get the change before it. But a switch
    // is part of a reboot or an outage, and the snapshots of the last release follow it.
    if (e.builtin_resource() == "volumereverts")
      return made(e) && e->type() == wire::EventType::Added;
    if (e.builtin_resource() == "volumemoves") return made(e) && !is_switch_to_standby(source, e);
    if (text_of(e->request_id()).find(kit::kNoUndoGroupPrefix) != std::string_view::npos)
      return false;
    return made(e) && !is_push(e) && !is_record(e.builtin_resource()) &&
           !kept::is_purges_object(e.builtin_resource(), text_of(e->namespace_()),
                                   text_of(e->name()));
  }
  std::string name() const { return program_.empty() ? "a person" : printable(program_); }
  std::string none_changed() const {
    return program_.empty() ? "no person changed anything" : name() + " changed nothing";
  }

 private:
  std::string program_;  // "": the reader is a person
};

// Each command of Helm ends with a write of its record. Undoing only that blocks the release.
Result<uint64_t> unless_record_of_helm(const kit::EventView& e) {
  std::string_view name = text_of(e->name());
  if (!made_by_helm(e) || !name.starts_with(kHelmRecords)) return e.revision().value();
  name.remove_prefix(kHelmRecords.size());
  return Error(Code::kBadRequest,
               fmt::format("the last change is {0}'s Helm command for the release {1}, which undo "
                           "can't revert as a whole; use `helm rollback {1} -n {2}`, or undo one "
                           "object with `kubus undo KIND/NAME`",
                           bus::shown_name(inquiry::author_name(e)),
                           printable(name.substr(0, name.rfind(".v"))), text_of(e->namespace_())));
}

// Returns the latest change of these authors in a span of old changes, if there is one. They lie
// far apart, so they are read from a lane and not revision by revision.
Result<std::optional<kit::EventView>> last_old_change(inquiry::LongReach& all,
                                                      const DefaultAuthors& authors,
                                                      const std::string& ns,
                                                      inquiry::EventSpan span) {
  std::optional<kit::EventView> last;
  auto take = [&](const kit::EventView& e) {
    if (is_within(e, ns) && authors.made_undoable(all, e)) last = e;
    return Status();
  };
  for (uint64_t window = kMaxWindow; !last && span.after < span.to; window *= 2) {
    Revision start(span.to.value() - std::min(window, span.to.value() - span.after.value()));
    if (Status s = inquiry::each_event(all, {"", "", "*", "", ""}, {start, span.to}, take); !s)
      return s.error();
    span.to = start;
  }
  return last;
}

}  // namespace

bool made_by_helm(const kit::EventView& e) {
  return text_of(e->manager()) == "helm" || text_of(e->source()).find("Helm/") != std::string::npos;
}

bool continues_command(const kit::EventView& last, const kit::EventView& next) {
  std::string_view id = text_of(last->request_id()), group = kit::group_of(id);
  return !id.empty() && is_sibling(next, last, group) &&
         next->time() - last->time() <= max_pause_in(group);
}

std::string undo_group(UndoneRange range, int64_t now_ns) {
  return fmt::format("undo-{}-{}-{}", range.last, now_ns, range.first);
}

std::optional<UndoneRange> undone_by(const kit::EventView& e) {
  std::string_view group = kit::group_of(text_of(e->request_id()));
  size_t start = group.find("undo-");
  if (start == group.npos) return std::nullopt;
  std::vector<std::string> words = split(std::string(group.substr(start)), '-');
  words.resize(4);  // 0.3.0 doesn't write the last one
  auto last = parse_integer<uint64_t>(words[1]);
  if (!last) return std::nullopt;
  return UndoneRange{parse_integer<uint64_t>(words[3]).value_or(*last), *last};
}

bool is_within(const kit::EventView& e, std::string_view ns) {
  bool is_namespace = e.builtin_resource() == "namespaces";
  return ns.empty() || text_of(is_namespace ? e->name() : e->namespace_()) == ns;
}

bool deletes(const kit::EventView& e) {
  std::vector<std::string> changed = strings_of(e->changed());
  return e->type() == wire::EventType::Deleted ||
         std::ranges::find(changed, "metadata.deletionTimestamp") != changed.end();
}

Result<inquiry::Events> changes_with(inquiry::Source& source, uint64_t revision, UndoScope scope) {
  auto range = inquiry::history_range(source);
  if (!range) return range.error();
  if (revision > range->newest.value()) {
    return Error(Code::kBadRequest, fmt::format("revision {} is in the future; the newest is {}",
                                                revision, range->newest.value()));
  }
  auto out = inquiry::trace(source, {revision}, {});
  if (!out) return out;
  bool is_old = revision <= range->oldest.value();
  inquiry::LongReach all(source);
  range = inquiry::history_range(all);
  if (!range) return range.error();
  if (revision <= range->oldest.value() ||
      (is_old && (out->empty() || inquiry::author_of(out->front()) == inquiry::Author::kSystem)))
    return Error(Code::kExpired, fmt::format("revision {} was compacted", revision));
  if (out->empty()) {
    return Error(Code::kForbidden,
                 fmt::format("revision {} is no change of an object that you may read; undo needs "
                             "the right to get the object",
                             revision));
  }
  if (text_of(out->front()->request_id()).empty()) return out;
  Siblings siblings(all, out->front(), *range, scope);
  if (Status s = siblings.collect(false, &*out); !s) return s.error();
  std::reverse(out->begin(), out->end());
  if (Status s = siblings.collect(true, &*out); !s) return s.error();
  if (scope != UndoScope::kCommand) return out;
  auto postponed_at = start_of_finished_command(source, *out);
  if (!postponed_at) return postponed_at.error();
  if (*postponed_at == 0 || *postponed_at >= out->front().revision().value()) return out;
  auto command = changes_with(source, *postponed_at, scope);
  if (!command && command.error().code == Code::kExpired) return out;
  if (command) command->insert(command->end(), out->begin(), out->end());
  return command;
}

Result<uint64_t> last_change_by_person(inquiry::Source& source, const ObjectKey& key) {
  constexpr uint32_t kPage = 100;
  auto authors = DefaultAuthors::of_reader(source);
  if (!authors) return authors.error();
  inquiry::VersionRange range;
  range.limit = kPage;
  for (;;) {
    auto versions = inquiry::versions_of(source, key, range);
    if (!versions) return versions.error();
    auto found = std::ranges::find_if(*versions, [&](const auto& e) { return authors->made(e); });
    if (found != versions->end()) return found->revision().value();
    if (versions->size() < kPage || versions->back().revision().value() == 1) break;
    range.to = Revision(versions->back().revision().value() - 1);
  }
  return Error(Code::kNotFound,
               fmt::format("the history has no change of {} by {}; `kubus "
                           "history` shows the revisions of other changes",
                           inquiry::typed_name(*key.kind, key.name), authors->name()));
}

Result<uint64_t> last_change_by_person_in(inquiry::Source& source, const std::string& ns) {
  auto authors = DefaultAuthors::of_reader(source);
  if (!authors) return authors.error();
  auto range = inquiry::history_range(source);
  if (!range) return range.error();
  uint64_t newest = range->newest.value();
  uint64_t end = std::max(newest - std::min(newest, kMaxSearched), range->oldest.value()) + 1;
  auto wanted = [&](const kit::EventView& e) {
    return is_within(e, ns) && authors->made_undoable(source, e);
  };
  for (Walk walk(source, newest + 1, false); !walk.reached(end);) {
    auto events = walk.next(end);
    if (!events) return events.error();
    auto found = std::ranges::find_if(*events, wanted);
    if (found != events->end()) return unless_record_of_helm(*found);
  }
  // Behind revisions that weren't searched, an old change may not be the latest.
  if (end == range->oldest.value() + 1) {
    inquiry::LongReach all(source);
    auto kept = inquiry::history_range(all);
    if (!kept) return kept.error();
    auto old = last_old_change(all, *authors, ns, {kept->oldest, range->oldest});
    if (!old) return old.error();
    if (*old) return unless_record_of_helm(**old);
    end = std::min(end, kept->oldest.value() + 1);
  }
  if (!ns.empty()) {
    auto seen = inquiry::read_object(source, {&schema::builtin_kind("", "namespaces"), "", ns});
    if (!seen && seen.error().code == Code::kForbidden) return seen.error();
  }
  return Error(Code::kNotFound,
               fmt::format("{} that you may read{}{} since revision {}; name an object or a "
                           "revision",
                           authors->none_changed(), ns.empty() ? "" : " in namespace ", ns, end));
}

}  // namespace kubus::undo
