#include "services/store/reads/outline_keeper.h"

#include <boost/json/serialize.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/rbac/rules.h"
#include "services/history/outline/answers.h"
#include "services/history/records/file/entries.h"
#include "services/history/records/record.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/scope.h"
#include "services/store/reads/old_outline.h"
#include "services/store/reads/present_outline.h"

namespace kubus::store {
namespace {

// A record takes some microseconds. BulkReads paces only the questions with a continue token, so
// the others read little.
constexpr size_t kRecordsAtFirst = 64, kRecordsContinued = 512, kRecordsAhead = 256;
constexpr size_t kRecordPageBytes = 16 << 10;
// A large object counts as several records.
constexpr size_t kBytesOfRecord = 16 << 10;
// So many records that aren't decoded count as one.
constexpr size_t kSkippedOfRecord = 8;
constexpr uint64_t kFarBehind = 16'384;  // revisions
constexpr std::chrono::milliseconds kPauseWhenBehind{10}, kPauseWhenCurrent{500};
// After a restart, the components' lists need the processors.
constexpr std::chrono::milliseconds kPauseBeforeLongHistory{20'000};
constexpr uint64_t kBusyWritesPerMs = 3;

// The time is that of the last change at or before `at`.
// Compaction erases the record of a deletion at the horizon: then it is the time of the next
// change.
outline::Moment moment_of(const View& view, Revision at) {
  Payload event = view.event(view.last_change_at(at));
  if (event.empty() && at < view.revision()) {
    // A jump may lie before the next change.
    uint64_t before = at.value(), next = view.revision().value();
    while (next - before > 1) {
      uint64_t middle = before + (next - before) / 2;
      (view.changes_between(at, Revision(middle)) == 0 ? before : next) = middle;
    }
    event = view.event(Revision(next));
  }
  return {at.value(),
          event.empty() ? view.time_ns() : flatbuffers::GetRoot<wire::Event>(event.data())->time()};
}

// Before the horizon, the time is that of the next old change.
outline::Moment old_moment_of(const View& view, const OldChanges& old, Revision at) {
  if (at >= view.compacted()) return moment_of(view, at);
  std::vector<uint64_t> next = old.after(at.value() - 1, 1);
  auto change = next.empty() ? std::nullopt : old.at(next.front());
  return {at.value(), change ? (*change)->time() : moment_of(view, view.compacted()).time_ns};
}

Access outline_access(const Scope& s, wire::Verb verb, const schema::KindInfo& kind,
                      std::string_view ns) {
  Access access;
  access.actor = s.caller.actor;
  access.identity = s.caller.identity;
  access.verb = verb;
  access.kind = &kind;
  access.ns = ns;
  access.past = true;
  return access;
}

outline::Right right_to(wire::Verb verb, const Scope& s) {
  return outline::Right([verb, &s](const schema::KindInfo& kind, std::string_view ns) {
    return s.env.authorizer.authorize(outline_access(s, verb, kind, ns), s.view()).ok();
  });
}

bool is_far_behind(const View& view, Revision position) {
  return view.changes_between(position, view.revision()) > kFarBehind;
}

std::string answer_text(outline::Reading& reading, bool partial) {
  boost::json::object out = reading.question.timeline ? timeline_of(reading) : overview_of(reading);
  if (partial) {
    out["partial"] = true;
    out["notes"].as_array().emplace_back(
        "the store is still reading its history, so earlier changes may be missing");
  }
  return boost::json::serialize(out);
}

}  // namespace

OutlineKeeper::OutlineKeeper(bus::Ports ports, State& state, bool reads_ahead)
    : ports_(ports), state_(state), outline_(std::make_unique<outline::Outline>(ports.kinds)) {
  if (!reads_ahead) return;
  timer_ = ports_.clock.after(
      is_far_behind(state.committed(), {}) ? kPauseBeforeLongHistory : kPauseWhenCurrent,
      [this] { read_ahead(); });
}

OutlineKeeper::~OutlineKeeper() = default;

void OutlineKeeper::read_ahead() {
  start_again_after_purge();
  View view = state_.committed();
  uint64_t writes = view.changes_between(std::exchange(head_, view.revision()), view.revision());
  bool busy = writes > kBusyWritesPerMs * static_cast<uint64_t>(pause_.count());
  pause_ = busy || read_up_to(head_, kRecordsAhead) ? kPauseWhenCurrent : kPauseWhenBehind;
  timer_ = ports_.clock.after(pause_, [this] { read_ahead(); });
}

// The outline has numbers and names from the purged versions.
void OutlineKeeper::start_again_after_purge() {
  PurgeProgress purge = state_.purge_progress();
  if (!purge.done || std::exchange(purge_, purge.id) == purge.id) return;
  outline_ = std::make_unique<outline::Outline>(ports_.kinds);
  old_.reset();
  present_.reset();
  position_ = Revision();
}

size_t OutlineKeeper::read_page(const View& view, Revision to, outline::Outline* outline,
                                Revision* position) {
  ArchivePage page = view.archive(*position, to, false, kRecordPageBytes);
  archive::Entries entries(page.entries);
  size_t count = 0, records = 0;
  while (auto entry = entries.next()) {
    ++records;
    auto record = archive::decode_record(entry->record);
    const schema::KindInfo* kind = record ? ports_.kinds.by_number(record->header.kind) : nullptr;
    if (kind == nullptr || !outline::Outline::needs(*kind)) continue;
    Payload event = view.event(Revision(entry->revision));
    count += 1 + event.size() / kBytesOfRecord;
    // Every member reads this record, also after a restart.
    if (Status added = contain([&] { outline->add(*kind, event); }); !added)
      ports_.log.error("the outline lacks revision " + std::to_string(entry->revision) + ": " +
                       added.error().message);
  }
  *position = page.complete ? to : page.last;
  return std::max(count, records / kSkippedOfRecord + 1);
}

bool OutlineKeeper::read_up_to(Revision to, size_t max_events) {
  View view = state_.committed();
  if (std::exchange(horizon_, view.compacted()) != view.compacted()) {
    overtaken_ = overtaken_ || (position_ && position_ < horizon_);
    outline_->forget_before(horizon_.value());
  }
  size_t count = 0;
  // Up to the horizon there are the last versions of the objects that existed there.
  while (position_ < horizon_ && count < max_events) {
    count += read_page(view, horizon_, outline_.get(), &position_);
    if (position_ < horizon_) continue;
    outline_->forget_before(horizon_.value());
    if (!std::exchange(overtaken_, false)) break;
    outline_->keep_only([&](const ObjectKey& key) {
      auto then = view.find_at(*key.kind, key.ns, key.name, horizon_);
      return !then || *then;
    });
  }
  while (position_ < to && count < max_events)
    count += read_page(view, to, outline_.get(), &position_);
  if (position_ >= to) present_.reset();
  return position_ >= to;
}

bool OutlineKeeper::read_present(const View& view, size_t max_events) {
  present_->outline()->forget_before(view.compacted().value());
  for (size_t count = 0; present_->position < view.revision() && count < max_events;)
    count += read_page(view, view.revision(), present_->outline(), &present_->position);
  return present_->position >= view.revision();
}

bool OutlineKeeper::needs_present(const View& view, const outline::Question& question) {
  if (!question.partial || question.timeline || view.past() || !is_far_behind(view, position_))
    return false;
  // The changes during its build don't count: a new one would be as far behind.
  if (present_ && present_->ended_at() &&
      (present_->position < view.compacted() ||
       is_far_behind(view, std::max(present_->position, present_->ended_at()))))
    present_.reset();
  return question.until == 0 || (present_ && Revision(question.until) >= present_->start());
}

Status OutlineKeeper::answer(Scope& s) {
  auto q = outline::Question::parse(as_text({s.op.patch()->data(), s.op.patch()->size()}));
  if (!q) return q.error();
  View view = state_.committed();
  Revision oldest = std::max(view.compacted(), Revision(1)), newest = view.revision();
  Revision until = q->until == 0 ? newest : Revision(q->until);
  OldChanges old = state_.old_changes();
  uint64_t first_old = q->timeline && q->older ? old.oldest() : 0;
  Revision start =
      first_old == 0 ? oldest : std::clamp(Revision(first_old - 1), Revision(1), oldest);
  Revision since = std::clamp(Revision(q->since), std::min(start, until), until);
  // The end of a range may lie among the numbers that a restore skipped.
  if (Status st =
          view.readable_at(q->timeline && until <= newest ? view.last_change_at(until) : until);
      !st && (until < start || until >= oldest))
    return st;
  s.out->revision = newest;
  start_again_after_purge();  // replaces the outline, so it comes before any reference to it
  bool present = needs_present(view, *q);
  const outline::Outline* partial = present && present_ ? present_->outline() : nullptr;
  outline::Reading reading{partial != nullptr ? *partial : *outline_,
                           *q,
                           old_moment_of(view, old, since),
                           old_moment_of(view, old, until),
                           moment_of(view, oldest),
                           moment_of(view, newest),
                           right_to(wire::Verb::List, s),
                           right_to(wire::Verb::EventsAfter, s),
                           old_moment_of(view, old, start)};
  if (!q->ns.empty() && !reading.may_look_into(q->ns)) {
    Access access = outline_access(s, wire::Verb::List, schema::builtin_kind("", "pods"), q->ns);
    return forbidden(user_of(access), attributes_of(access));
  }
  bool continued = !text_of(s.op.continue_token()).empty();
  size_t records = continued ? kRecordsContinued : kRecordsAtFirst;
  if (first_old != 0 && since < oldest) {
    if (!old_ || old_->is_outdated(old)) old_ = std::make_unique<OldOutline>(ports_.kinds);
    reading.old = &old_->outline();
    reading.start_of = [&](std::string_view ns) { return old_->start_of(view, ns); };
  }
  if (present && !present_) present_ = std::make_unique<PresentOutline>(ports_, state_);
  bool current = partial != nullptr ? read_present(view, records) : read_up_to(newest, records);
  if (!current || (reading.old != nullptr && !old_->read(old, records))) {
    s.out->continue_token =
        std::to_string((partial != nullptr ? present_->position : position_).value());
    return {};
  }
  s.out->text = answer_text(reading, partial != nullptr);
  return {};
}

}  // namespace kubus::store
