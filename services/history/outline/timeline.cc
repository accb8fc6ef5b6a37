// A range of the history: when workloads existed and were unhealthy, and who changed what.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "services/history/outline/answers.h"

namespace kubus::outline {
namespace {

namespace json = boost::json;

constexpr Moment kStillOpen{UINT64_MAX, INT64_MAX};
// The rows of a page share this many buckets, so that the answer fits into a message.
constexpr size_t kBucketsOfRows = 3000;

struct Span {
  Moment from, to = kStillOpen;
  std::string_view reason = {}, impact = {};
  size_t count = 1;

  bool is_open() const { return to.revision == kStillOpen.revision; }
  void join(const Span& later) {
    if (later.to.revision > to.revision) to = later.to;
    count += later.count;
  }
};
using Spans = std::vector<Span>;

// The part of the range that one outline answers for.
struct Era {
  const Outline* outline = nullptr;
  Moment since, until;
  Moment end = kStillOpen;  // of what still applies at `until`
};

// Calls f(step, span) with the steps that apply during the range, and their part of it.
template <class Step, class F>
void each_step(const std::vector<Step>& steps, const Era& r, F f) {
  if (r.since.revision > r.until.revision) return;
  auto step = first_after(steps, r.since.revision), end = first_after(steps, r.until.revision);
  if (step != steps.begin()) --step;
  for (; step < end; ++step) {
    f(*step, Span{step->at.revision > r.since.revision ? step->at : r.since,
                  step + 1 == end ? r.end : (step + 1)->at});
  }
}

// Continues the last span if this one follows it without a gap, for the same reason.
void append_span(const Span& span, Spans* spans) {
  Span* last = spans->empty() ? nullptr : &spans->back();
  if (last == nullptr || last->to.revision != span.from.revision || last->reason != span.reason)
    return spans->push_back(span);
  last->to = span.to;
  last->impact = span.impact;
}

// Sorts the spans, and joins those that overlap.
Spans united(Spans spans) {
  std::ranges::stable_sort(spans, {}, [](const Span& s) { return s.from.revision; });
  Spans out;
  for (const Span& span : spans) {
    if (out.empty() || span.from.revision >= out.back().to.revision) {
      out.push_back(span);
    } else {
      out.back().join(span);
    }
  }
  return out;
}

// Returns the parts of `spans` outside of `cuts`. Both are sorted and don't overlap themselves.
Spans without(const Spans& spans, const Spans& cuts) {
  Spans out;
  auto cut = cuts.begin();
  for (Span span : spans) {
    while (cut != cuts.end() && cut->to.revision <= span.from.revision) ++cut;
    for (auto c = cut; c != cuts.end() && c->from.revision < span.to.revision; ++c) {
      if (c->from.revision > span.from.revision) out.push_back({span.from, c->from, span.reason});
      span.from = c->to;
    }
    if (span.from.revision < span.to.revision) out.push_back(span);
  }
  return out;
}

struct Row {
  const ObjectKey* key = nullptr;
  const Track* track = nullptr;     // null: only its Problem is known
  const Spans* problems = nullptr;  // null: it had none
  uint64_t changed = 0;             // the last change that is shown

  bool has_problem() const { return problems != nullptr && problems->back().is_open(); }
  auto urgency() const {
    return std::tuple(has_problem(), problems != nullptr, problems != nullptr ? 0 : changed);
  }
};

class Timeline {
 public:
  explicit Timeline(Reading& reading) : r_(reading), q_(reading.question) {
    bool ends_early = r_.until.revision < r_.oldest.revision;
    if (r_.old != nullptr)
      eras_.push_back({r_.old, r_.since, ends_early ? r_.until : r_.oldest,
                       ends_early ? kStillOpen : r_.oldest});
    eras_.push_back({&r_.outline, r_.old != nullptr ? r_.oldest : r_.since, r_.until});
  }

  json::object answer() {
    json::object out{{"since", shown(r_.since)},
                     {"until", shown(r_.until)},
                     {"oldest", shown(r_.oldest)},
                     {"newest", shown(r_.newest)}};
    if (q_.older) out["remembered"] = shown(r_.remembered);
    out["markers"] = shown_markers(all_changes(), q_.buckets);
    json::array& trouble = out["trouble"].emplace_array();
    for (const Span& span : merged(find_problems(), q_.buckets))
      trouble.push_back(shown_span(span));
    std::vector<Row> rows = q_.workloads ? find_rows() : std::vector<Row>();
    out["total"] = rows.size();
    size_t first = std::min<size_t>(q_.offset, rows.size());
    size_t count = std::min<size_t>(q_.limit, rows.size() - first);
    json::array& page = out["rows"].emplace_array();
    for (size_t i = first; i < first + count; ++i)
      page.push_back(shown_row(rows[i], std::min<size_t>(q_.buckets, kBucketsOfRows / count)));
    out["hidden"] = r_.hidden();
    json::array notes = r_.pruning_notes(r_.since, out["hidden"].as_array());
    for (Authors by : r_.authors()) {
      uint64_t dropped = std::max(r_.outline.dropped(by), eras_.front().outline->dropped(by));
      if (dropped <= r_.since.revision) continue;
      notes.emplace_back(
          fmt::format("{}changes up to revision {} have no markers: there are too many",
                      by == kPrograms ? "programs' " : "", dropped));
    }
    out["notes"] = std::move(notes);
    return out;
  }

 private:
  Changes all_changes() {
    Changes out;
    for (const Era& era : eras_) {
      for (Authors by : r_.authors()) {
        const auto& all = era.outline->changes(by);
        auto end = first_after(all, era.until.revision);
        for (auto change = first_after(all, r_.since.revision); change < end; ++change) {
          if (r_.shows(*change)) out.push_back(&*change);
        }
      }
    }
    return latest(std::move(out), SIZE_MAX);
  }

  // Returns the last `limit` changes of the track in the range.
  Changes changes_of(const ObjectKey& key, const Track& track, size_t limit) {
    Changes out;
    append_changes(eras_.back(), track, limit, &out);
    if (r_.old != nullptr && r_.old->tracks().contains(key))
      append_changes(eras_.front(), r_.old->tracks().at(key), limit, &out);
    std::ranges::reverse(out);
    return latest(std::move(out), limit);
  }

  void append_changes(const Era& era, const Track& track, size_t limit, Changes* out) {
    for (Authors by : r_.authors()) {
      uint64_t after = std::max(r_.since.revision, era.outline->kept_after(by));
      auto next = std::ranges::upper_bound(track.changes[by], era.until.revision);
      size_t known = out->size();
      while (next != track.changes[by].begin() && *--next > after && out->size() - known < limit) {
        const Change& change = *first_after(era.outline->changes(by), *next - 1);
        if (r_.shows(change)) out->push_back(&change);
      }
    }
  }

  // Fills `problems_`, and returns the spans in which any was open.
  Spans find_problems() {
    for (const Era& era : eras_) {
      for (const auto& [key, trouble] : era.outline->troubles()) {
        if (!r_.in_scope(key) || !r_.lists.covers(key)) continue;
        each_step(trouble.steps, era, [&, &problem = key](const Trouble::Step& step, Span span) {
          if (era.outline == r_.old && !r_.reaches(r_.lists, problem, step.at)) return;
          span.reason = step.reason;
          span.impact = step.impact;
          if (step.subject.kind != nullptr) append_span(span, &problems_[step.subject]);
        });
      }
    }
    Spans all;
    for (auto& [subject, spans] : problems_) {
      spans = united(std::move(spans));
      all.insert(all.end(), spans.begin(), spans.end());
    }
    return united(std::move(all));
  }

  bool existed(const Track& track) const {
    uint64_t since = eras_.back().since.revision;
    const Track::Step* first = step_at(track.steps, since);
    return (first != nullptr && first->condition) ||
           first != step_at(track.steps, std::max(since, r_.until.revision));
  }

  std::vector<Row> find_rows() {
    std::vector<Row> rows;
    const Outline::Tracks& tracks = r_.outline.tracks();
    for (const auto& [subject, spans] : problems_) {
      if (!r_.found_by_search(subject)) continue;
      auto track = r_.lists.covers(subject) ? tracks.find(subject) : tracks.end();
      rows.push_back({&subject, track == tracks.end() ? nullptr : &track->second, &spans});
    }
    for (const auto& [key, track] : tracks) {
      if (!key.kind->namespaced || !r_.in_scope(key) || !r_.found_by_search(key) ||
          !existed(track) || problems_.contains(key) || !r_.lists.covers(key))
        continue;
      Changes last = changes_of(key, track, 1);
      rows.push_back({&key, &track, nullptr, last.empty() ? 0 : last.back()->at.revision});
    }
    std::ranges::stable_sort(rows, std::greater(), &Row::urgency);
    return rows;
  }

  size_t bucket_of(Moment at, size_t buckets) const {
    int64_t width = (r_.until.time_ns - r_.since.time_ns) / static_cast<int64_t>(buckets) + 1;
    // If the clock jumped, a moment's time may be outside the window.
    int64_t bucket = (at.time_ns - r_.since.time_ns) / std::max<int64_t>(width, 1);
    return std::min(static_cast<size_t>(std::max<int64_t>(bucket, 0)), buckets - 1);
  }

  // If there are more spans than buckets, joins those that begin in the same one.
  Spans merged(const Spans& spans, size_t buckets) const {
    if (spans.size() <= buckets) return spans;
    Spans out;
    for (const Span& span : spans) {
      if (!out.empty() && bucket_of(out.back().from, buckets) == bucket_of(span.from, buckets)) {
        out.back().join(span);
      } else {
        out.push_back(span);
      }
    }
    return out;
  }

  static json::object shown_span(const Span& span) {
    json::object out{{"from", shown(span.from)}, {"count", span.count}};
    if (!span.is_open()) out["to"] = shown(span.to);
    return out;
  }

  json::array shown_markers(const Changes& changes, size_t buckets) {
    json::array out;
    for (size_t first = 0, last = 0; first < changes.size(); first = ++last) {
      size_t bucket = bucket_of(changes[first]->at, buckets);
      while (changes.size() > buckets && last + 1 < changes.size() &&
             bucket_of(changes[last + 1]->at, buckets) == bucket)
        ++last;
      json::object marker = r_.marker(*changes[last]);
      marker["count"] = last - first + 1;
      if (last > first) marker["first"] = shown(changes[first]->at);
      out.push_back(std::move(marker));
    }
    return out;
  }

  json::array shown_lives(const Spans& lives) const {
    json::array out;
    for (const Span& life : lives) {
      json::object one;
      if (life.from.revision > r_.since.revision) one["from"] = shown(life.from);
      if (!life.is_open()) one["to"] = shown(life.to);
      out.push_back(std::move(one));
    }
    return out;
  }

  json::array shown_spans(const Spans& problems, const Spans& progress, size_t buckets) const {
    std::vector<std::pair<Span, Health>> all;
    for (const Span& span : merged(without(progress, problems), buckets))
      all.emplace_back(span, Health::kProgressing);
    for (const Span& span : merged(problems, buckets)) all.emplace_back(span, Health::kProblem);
    std::ranges::stable_sort(all, {}, [](const auto& one) { return one.first.from.revision; });
    json::array out;
    for (const auto& [span, health] : all) {
      json::object one = shown_span(span);
      one["health"] = health_word(health);
      one["reason"] = span.reason;
      one["impact"] = span.impact;
      out.push_back(std::move(one));
    }
    return out;
  }

  json::object shown_row(const Row& row, size_t buckets) {
    Spans lives, progress, stops;
    std::string_view health = health_word(Health::kHealthy);
    if (row.track == nullptr) {
      lives.push_back({r_.since});
    } else {
      each_step(row.track->steps, eras_.back(), [&](const Track::Step& step, Span span) {
        health = step.condition ? health_word(step.condition->health()) : "deleted";
        if (!step.condition) return;
        append_span(span, &lives);
        span.reason = step.condition->state();
        if (step.condition->health() == Health::kProgressing) append_span(span, &progress);
        if (step.condition->health() == Health::kStopped) append_span(span, &stops);
      });
    }
    json::object out = shown(*row.key);
    out["health"] = row.has_problem() ? health_word(Health::kProblem) : health;
    out["lives"] = shown_lives(merged(lives, buckets));
    out["spans"] = shown_spans(row.problems ? *row.problems : Spans(), progress, buckets);
    json::array& stopped = out["stops"].emplace_array();
    for (const Span& span : merged(stops, buckets))
      stopped.emplace_back(shown_span(span)).as_object()["reason"] = span.reason;
    out["markers"] =
        shown_markers(row.track ? changes_of(*row.key, *row.track, SIZE_MAX) : Changes(), buckets);
    return out;
  }

  Reading& r_;
  const Question& q_;
  std::vector<Era> eras_;                        // the last is the exact history
  std::map<ObjectKey, Spans, ByName> problems_;  // by subject
};

}  // namespace

boost::json::object timeline_of(Reading& reading) {
  return Timeline(reading).answer();
}

}  // namespace kubus::outline
