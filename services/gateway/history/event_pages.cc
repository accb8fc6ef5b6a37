#include "services/gateway/history/event_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

#include "bus/kit/requests.h"
#include "services/common/inquiry/people.h"
#include "services/common/inquiry/previous_versions.h"
#include "services/common/replay/lane_source.h"
#include "services/gateway/history/questions.h"

namespace kubus::gateway::history {
namespace {

constexpr size_t kMaxPreviousBytes = 8 << 20;
constexpr size_t kMaxPageTextBytes = 4 << 20;
constexpr uint64_t kNoRevision = uint64_t{1} << 53;  // no store reaches it

std::optional<Revision> revision_in(std::string_view text) {
  uint64_t n = 0;
  auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), n);
  if (code != std::errc() || end != text.data() + text.size() || n >= kNoRevision)
    return std::nullopt;
  return Revision(n);
}

}  // namespace

Result<EventPages> EventPages::of(const HttpRequest& request, const Arguments& a) {
  EventPages out;
  out.arguments_ = a;
  out.server_sent_ = request.header("accept").find("text/event-stream") != std::string::npos;
  out.follow_ = a.flag("follow", out.server_sent_ && !a.has("until") && !a.has("limit"));
  if (out.follow_ && a.has("until"))
    return bad_parameter("until", "can't be combined with \"follow\"");
  out.left_ = a.number("limit", UINT64_MAX);
  out.since_ = a.point("since");
  if (std::string id = request.header("last-event-id"); !id.empty()) {
    if (!revision_in(id)) return bad_parameter("Last-Event-ID", "must be a revision");
    out.since_ = {"Last-Event-ID", id};
  }
  // Such a client may have seen changes that a restore has reverted since.
  out.resumes_ = revision_in(out.since_.text).value_or(Revision()) && !a.has("until");
  if (Status s = out.set_filters(); !s) return s.error();
  return out;
}

Status EventPages::set_filters() {
  const Arguments& a = arguments_;
  kit::EventFilter common;
  common.names = a.list("name");
  common.nodes = a.list("node");
  common.actors = a.list("actor");
  common.changed = a.list("path");
  for (const std::string& word : a.list("only")) {
    auto only = kit::parse_only(word);
    if (!only) return bad_parameter("only", only.error().message);
    common.only.push_back(*only);
  }
  auto labels = selectors::LabelSelector::parse(a.text("labelSelector"));
  if (!labels) return labels.error();
  common.labels = *std::move(labels);
  lane_.ns = a.has("namespace") ? a.text("namespace") : "*";  // the store omits what is forbidden
  for (const schema::KindInfo* kind : a.kinds()) {
    kit::EventFilter& filter = filters_.emplace_back(common);
    filter.kinds = {kind};
    if (std::string ns = a.namespace_of(*kind); !ns.empty()) filter.namespaces = {ns};
    if (!kind->namespaced) lane_.ns = "*";
  }
  if (filters_.size() == 1) lane_ = filters_.front().lane();
  if (filters_.empty()) filters_.push_back(std::move(common));
  return {};
}

Status EventPages::read(inquiry::Source& source, bool heartbeat, std::string* text) {
  text->clear();
  if (heartbeat || !opened_) {
    if (Status s = check_rights(source); !s) return s;
  }
  if (!opened_) {
    if (Status s = open(source, text); !s) return s;
  }
  if (Status s = read_page(source, text); !s) return s;
  opened_ = true;
  ended_ = left_ == 0 || (current_ && !follow_);
  bool first = current_ && !std::exchange(caught_up_, true);
  if (ended_ || first || heartbeat) *text += mark(ended_ ? "end" : "bookmark");
  return {};
}

// Without this, a forbidden kind among several would look like one without events.
Status EventPages::check_rights(inquiry::Source& source) const {
  if (filters_.size() < 2) return {};
  for (const kit::EventFilter& filter : filters_) {
    auto answer = source.call(replay::history_request(filter.lane(), Revision(UINT64_MAX)));
    if (!answer) return answer.error();
  }
  return {};
}

Status EventPages::open(inquiry::Source& source, std::string* text) {
  inquiry::Notes notes;
  // The store checks the position of a client that resumes.
  auto span = inquiry::resolve_span(source, resumes_ ? inquiry::NamedPoint() : since_,
                                    arguments_.point("until"), follow_ || resumes_, {}, &notes);
  if (!span) return span.error();
  position_ = resumes_ ? revision_in(since_.text).value_or(Revision()) : span->after;
  to_ = span->to;
  if (position_ > to_ && !resumes_ && arguments_.has("until"))
    return bad_parameter(since_.option, "is after \"until\"");
  resumed_at_end_ = server_sent_ && !follow_ && since_.option != "since" && position_ == to_;
  boost::json::object start{{"type", "start"}, {"revision", position_.value()}};
  start["notes"] = boost::json::value_from(notes);
  *text += frame(start, position_);
  return {};
}

Status EventPages::read_page(inquiry::Source& source, std::string* text) {
  // History is read across restores; followers must notice them.
  bool across = !resumes_ && (position_ < to_ || !follow_);
  auto answer = source.call(across ? replay::history_request(lane_, position_)
                                   : kit::events_after_request(lane_, position_));
  if (!answer && answer.error().code == Code::kExpired && !opened_ && !since_.text.empty()) {
    return Error(Code::kExpired,
                 fmt::format("{} {}: {}", since_.option, since_.text, answer.error().message));
  }
  if (!answer) return answer.error();
  Revision newest(answer->outcome().revision());
  Revision end = across || !follow_ ? std::min(to_, newest) : newest;
  auto page = replay::page_of(*answer, source.kinds(), position_, end);
  if (!page) return page.error();
  std::erase_if(page->events, [&](const kit::EventView& e) { return !wanted(e); });
  inquiry::PreviousVersions previous(kMaxPreviousBytes);
  bool changes = arguments_.flag("changes", true);
  if (changes) previous.prefetch(source, page->events);
  Revision reached = std::min(page->complete_to, end);
  uint64_t left = left_;
  for (const kit::EventView& event : page->events) {
    auto before = changes ? previous.advance(source, event) : Object();
    if (!before) return before.error();
    *text += frame(shown_event(event, *before, arguments_.flag("objects")), event.revision());
    if (--left > 0 && text->size() < kMaxPageTextBytes) continue;
    reached = event.revision();
    break;
  }
  left_ = left;
  position_ = std::max(position_, reached);
  current_ = position_ >= (follow_ ? std::max(newest, to_) : to_);
  return {};
}

bool EventPages::wanted(const kit::EventView& event) const {
  if (arguments_.flag("people") && !inquiry::by_person(event)) return false;
  if (!arguments_.flag("routine", true) && inquiry::is_routine(event)) return false;
  return std::any_of(filters_.begin(), filters_.end(),
                     [&](const kit::EventFilter& filter) { return filter.matches(event); });
}

// JSON has no raw line breaks, so users' text can't end a frame.
std::string EventPages::frame(const boost::json::object& value, Revision id) const {
  std::string line = boost::json::serialize(value);
  return server_sent_ ? fmt::format("id: {}\ndata: {}\n\n", id.value(), line) : line + '\n';
}

std::string EventPages::mark(const char* type) const {
  return frame({{"type", type}, {"revision", position_.value()}, {"current", current_}}, position_);
}

std::string EventPages::error_frame(const boost::json::object& status) const {
  return frame({{"type", "error"}, {"revision", position_.value()}, {"status", status}}, position_);
}

}  // namespace kubus::gateway::history
