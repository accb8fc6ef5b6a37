#include <algorithm>
#include <array>
#include <cstdio>

#include "bus/kit/event_filter.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/history/event_printer.h"
#include "cli/history/event_reader.h"
#include "cli/objects/bare_names.h"
#include "cli/objects/resources.h"
#include "services/history/inquiry/people.h"

namespace kubus::cli::verb_events {
namespace {

using Words = std::vector<std::string>;

void declare(Options* options) {
  add_namespace_options(options);
  options->text("selector,l", "SELECTOR", "Labels of the object before or after the change");
  options->list("node", "NAME", "Only this node and its Pods");
  options->list("actor", "NAME", "Only changes by this component, user or service account");
  options->list("path", "PATH", "Only changes of this field or fields in it, as in spec.template");
  options->list("only", "WHAT", "created, deleted, spec or status; a,b means either");
  add_people_options(options);
  options->flag("follow,f", "Also print new events, without a gap, until Ctrl-C");
  options->text(
      "since", "POINT",
      "Only events after this revision or time, or of the last 10m (default: all; with -f "
      "only new ones)");
  options->text("until", "POINT", "Only events up to this revision or time");
  options->text("output,o", "FORMAT",
                "diff (for people), line, json or cloudevents (an object per line)", "diff");
}

Words words_of(const Invocation& call, const char* option) {
  Words out;
  for (const std::string& given : call.options.list(option)) {
    for (std::string& word : split(given, ',')) out.push_back(std::move(word));
  }
  return out;
}

// Returns the filter that applies to all kinds.
Result<kit::EventFilter> common_filter(const Invocation& call) {
  kit::EventFilter out;
  out.nodes = words_of(call, "node");
  out.actors = words_of(call, "actor");
  out.changed = words_of(call, "path");
  for (const std::string& word : words_of(call, "only")) {
    auto only = kit::parse_only(word);
    if (!only) return Error(Code::kBadRequest, "--only: " + only.error().message);
    out.only.push_back(*only);
  }
  auto labels = selectors::LabelSelector::parse(call.options.text("selector"));
  if (!labels) return labels.error();
  out.labels = *std::move(labels);
  return out;
}

// Returns a filter for each kind; without kinds, one for the namespace or the cluster.
Result<std::vector<kit::EventFilter>> filters_of(const Invocation& call) {
  auto common = common_filter(call);
  if (!common) return common.error();
  std::vector<kit::EventFilter> out;
  if (call.words.empty()) {
    if (call.options.given("namespace") && !call.options.flag("all-namespaces"))
      common->namespaces = {call.options.text("namespace")};
    out.push_back(*std::move(common));
    return out;
  }
  auto selections = selections_or_namesakes(call, Namesakes::kAll);
  if (!selections) return selections.error();
  for (const Selection& s : *selections) {
    kit::EventFilter& filter = out.emplace_back(*common);
    filter.kinds = {s.kind};
    if (!s.ns.empty()) filter.namespaces = {s.ns};
    filter.names = s.names;
  }
  return out;
}

Result<EventSpan> span_of(Session& session, const Invocation& call, const bus::LaneId& lane) {
  PrintedNotes notes;
  return resolve_span(session, {"--since", call.options.text("since")},
                      {"--until", call.options.text("until")}, call.options.flag("follow"), lane,
                      &notes.lines);
}

// Routine events are folded unless the arguments ask for them.
bool is_folded(const Invocation& call, const kit::EventFilter& filter,
               const kit::EventView& event) {
  if (call.options.flag("routine") || !filter.changed.empty()) return false;
  switch (routine_of(event)) {
    case Routine::kNone:
      return false;
    case Routine::kStatus:
      return std::ranges::count(filter.only, kit::EventFilter::Only::kStatus) == 0;
    default:  // Leases and Events
      return filter.kinds.empty();
  }
}

// A namespace narrows the story. Any other filter asks for its events themselves.
bool has_filter(const Invocation& call) {
  constexpr std::array kFilters{"selector", "node", "actor", "path", "only"};
  return !call.words.empty() || call.options.flag("people") ||
         std::ranges::any_of(kFilters, [&](const char* name) { return call.options.given(name); });
}

Status check_paths(const Invocation& call, const std::vector<kit::EventFilter>& filters) {
  kit::EventFilter all = filters.front();
  for (const kit::EventFilter& f : filters)
    all.kinds.insert(all.kinds.end(), f.kinds.begin(), f.kinds.end());
  Status s = all.check_paths(call.kinds);
  if (!s && all.kinds.empty()) s = all.check_paths(cluster_kinds(call));
  return s ? s : Error(Code::kBadRequest, "--path: " + s.error().message);
}

Status run(const Invocation& call) {
  auto filters = filters_of(call);
  if (!filters) return filters.error();
  if (Status s = check_paths(call, *filters); !s) return s;
  auto output = EventPrinter::output_of(call.options.text("output"));
  if (!output) return output.error();
  bool follow = call.options.flag("follow");
  if (follow && !call.options.text("until").empty())
    return Error(Code::kBadRequest, "-f can't be combined with --until");
  auto session = open_session(call);
  if (!session) return session.error();
  auto lane = lane_for(**session, call, *filters);
  if (!lane) return lane.error();
  auto span = span_of(**session, call, *lane);
  if (!span) return span.error();
  EventPrinter printer(**session, *output, call.options.text("namespace"));
  EventReader reader(**session, *lane, span->after, span->to, follow);
  bool is_text = *output == EventPrinter::Output::kDiff, is_story = is_text && !has_filter(call);
  for (;;) {
    auto event = reader.next();
    if (!event) return event.error();
    if (!*event) return printer.finish(), Status();
    auto filter = std::ranges::find_if(*filters, [&](const auto& f) { return f.matches(**event); });
    if (filter == filters->end() || (call.options.flag("people") && !by_person(**event))) continue;
    if (is_text && !is_story && is_folded(call, *filter, **event)) {
      printer.fold(**event);
      continue;
    }
    Status printed = is_story ? printer.print_story(**event, call.options.flag("routine"))
                              : printer.print(**event);
    if ((*session)->interrupted()) return {};
    if (!printed) return printed;
  }
}

}  // namespace

extern const Verb kVerb{
    .name = "events",
    .group = VerbGroup::kHistory,
    .summary = "Show changes of the cluster, past and live",
    .usage = {"events [KIND[,KIND] [NAME…]] [options]", "events KIND/NAME… [options]"},
    .details =
        "Without a kind or a filter, the default output shows what people and programs changed, "
        "rollouts, and Problems that open and end; `--routine` adds the rest. With one, it folds "
        "routine changes into a count, unless `--routine`, `--path`, "
        "`--only status` or the kind (Leases, Events) asks for them. The other formats have every "
        "event.",
    .examples = {{"kubus events --people --since 1h", "who changed what"},
                 {"kubus events -f", "changes, rollouts and Problems from now on"},
                 {"kubus events pods,nodes -A -f --since 10m",
                  "the last ten minutes and new events"},
                 {"kubus events deployments --only spec"},
                 {"kubus events pods -A --node node-1 --path status.phase -o line"},
                 {"kubus events -f --actor kubus-admin -o json"},
                 {"kubus events pods -A -f -o cloudevents | my-program"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_events
