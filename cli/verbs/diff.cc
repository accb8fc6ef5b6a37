#include <unistd.h>

#include <boost/json.hpp>
#include <cstdio>
#include <map>

#include "cli/history/arguments.h"
#include "cli/output/safe_output.h"
#include "cli/output/terminal.h"
#include "services/common/inquiry/fields.h"
#include "services/common/inquiry/object_reads.h"

namespace kubus::cli::verb_diff {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  options->text("from", "POINT", "Start: a revision, time or age").require();
  options->text("to", "POINT", "End (default: now)");
  options->flag("with-secrets", "Show the values of Secrets");
  options->text("color", "WHEN", "auto, always or never", "auto");
  options->text("output,o", "FORMAT", "diff, json (an object per line) or name", "diff");
}

using Objects = std::map<std::pair<std::string, std::string>, Object>;

struct Comparison {
  std::string output, labels, fields;
  bool colored = false, with_secrets = false;
  Revision from, to;  // 0: before the first change
};

// Kinds that change all the time and are shown only by name.
bool is_noise(const schema::KindInfo& kind) {
  return kind.resource == "events" || kind.resource == "leases";
}

// Returns the named kinds, or all.
Result<std::vector<Selection>> selections(const Invocation& call) {
  if (!call.words.empty()) return selections_of(call);
  bool all = call.options.flag("all-namespaces") || !call.options.given("namespace");
  std::string ns = all ? "" : call.options.text("namespace");
  std::vector<Selection> out;
  for (const schema::KindInfo* kind : call.kinds.kinds()) {
    if (!kind->stored || (!all && !kind->namespaced) || is_noise(*kind)) continue;
    out.push_back({kind, kind->namespaced ? ns : "", {}});
  }
  return out;
}

Result<Comparison> comparison_of(Session& session, const Invocation& call) {
  Comparison out;
  out.output = call.options.text("output");
  out.labels = call.options.text("selector");
  out.fields = call.options.text("field-selector");
  out.with_secrets = call.options.flag("with-secrets");
  std::string color = call.options.text("color");
  out.colored = color == "always" || (color == "auto" && Terminal::is_terminal(STDOUT_FILENO));
  auto from = end_at(session, "--from", call.options.text("from"));
  if (!from) return from.error();
  auto to = end_at(session, "--to", call.options.text("to"));
  if (!to) return to.error();
  if (*from > *to) {
    return Error(Code::kBadRequest, "--from (revision " + std::to_string(from->value()) +
                                        ") is after --to (revision " + std::to_string(to->value()) +
                                        ")");
  }
  out.from = *from;
  out.to = *to;
  return out;
}

Result<Objects> objects_at(Session& session, const Comparison& comparison, const Selection& s,
                           Revision at) {
  Objects out;
  if (!at) return out;
  auto listed = [&](const Selection& part) -> Status {
    auto found = read_objects(session, part, comparison.labels, comparison.fields, at);
    if (!found) return found.error();
    for (Object& o : *found) {
      std::pair<std::string, std::string> key{o.ns(), o.name()};
      out.emplace(std::move(key), std::move(o));
    }
    return {};
  };
  if (s.names.empty()) {
    if (Status st = listed(s); !st) return st.error();
    return out;
  }
  // A named object may be missing at one of the two points.
  for (const std::string& name : s.names) {
    Status st = listed({s.kind, s.ns, {name}});
    if (!st && st.error().code != Code::kNotFound) return st.error();
  }
  return out;
}

// Replaces values of confidential kinds.
void hide_values(const schema::KindInfo& kind, std::vector<FieldChange>* changes) {
  if (!kind.confidential) return;
  for (FieldChange& c : *changes) {
    if (c.path.starts_with("metadata.") && c.path.find("last-applied") == std::string::npos)
      continue;
    if (c.before) c.before = "(hidden)";
    if (c.after) c.after = "(hidden, changed)";
  }
}

class Printer {
 public:
  explicit Printer(const Comparison& comparison) : comparison_(comparison) {}

  void print(char sign, const Object& o, std::vector<FieldChange> changes) {
    ++printed_;
    if (!comparison_.with_secrets) hide_values(o.kind(), &changes);
    if (comparison_.output == "json") return print_json(sign, o, changes);
    std::string name = display_name(o.kind(), o.name());
    if (comparison_.output == "name") {
      std::printf("%s\n", name.c_str());
      return;
    }
    std::string in = o.ns().empty() ? "" : " -n " + std::string(o.ns());
    const char* color = !comparison_.colored ? ""
                        : sign == '-'        ? "\x1b[1;31m"
                        : sign == '+'        ? "\x1b[1;32m"
                                             : "\x1b[1m";
    write_unescaped(stdout, color + (sign + (" " + name + in)) +
                                (comparison_.colored ? "\x1b[0m\n" : "\n") +
                                unified(changes, comparison_.colored));
  }
  size_t printed() const { return printed_; }

 private:
  static void print_json(char sign, const Object& o, const std::vector<FieldChange>& changes) {
    const char* word = sign == '-' ? "deleted" : sign == '+' ? "added" : "modified";
    json::object line{{"change", word},
                      {"group", o.kind().group},
                      {"resource", o.kind().resource},
                      {"namespace", o.ns()},
                      {"name", o.name()}};
    if (sign == '~') line["fields"] = json_of(changes);
    std::printf("%s\n", json::serialize(line).c_str());
  }

  const Comparison& comparison_;
  size_t printed_ = 0;
};

void print_changes(const Objects& before, const Objects& after, Printer* printer) {
  for (const auto& [key, object] : before) {
    auto is = after.find(key);
    if (is == after.end() || is->second.uid() != object.uid()) printer->print('-', object, {});
  }
  for (const auto& [key, object] : after) {
    auto was = before.find(key);
    if (was == before.end() || was->second.uid() != object.uid()) {
      printer->print('+', object, {});
    } else if (was->second.revision() != object.revision()) {
      printer->print('~', object, compare(fields_of(was->second), fields_of(object)));
    }
  }
}

Status run(const Invocation& call) {
  auto kinds = selections(call);
  if (!kinds) return kinds.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto comparison = comparison_of(**session, call);
  if (!comparison) return comparison.error();
  if (comparison->output != "diff" && comparison->output != "json" && comparison->output != "name")
    return Error(Code::kBadRequest, "-o must be diff, json or name");
  Printer printer(*comparison);
  bool named = false, found = false;
  for (const Selection& s : *kinds) {
    auto before = objects_at(**session, *comparison, s, comparison->from);
    if (!before && before.error().code == Code::kExpired && call.words.empty()) {
      // Other kinds are kept for a longer time.
      std::fprintf(stderr, "note: skipped: %s\n", before.error().message.c_str());
      continue;
    }
    if (!before) return before.error();
    auto after = objects_at(**session, *comparison, s, comparison->to);
    if (!after) return after.error();
    named |= !s.names.empty();
    found |= !before->empty() || !after->empty();
    print_changes(*before, *after, &printer);
  }
  if (named && !found)
    return Error(Code::kNotFound, "no object of that name existed at either point");
  if (printer.printed() == 0 && comparison->output == "diff") std::printf("no difference\n");
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "diff",
    .group = VerbGroup::kHistory,
    .summary = "Compare the state at two points in time",
    .usage = {"diff --from POINT [--to POINT] [KIND[,KIND] [NAME…]] [options]",
              "diff --from POINT [--to POINT] KIND/NAME… [options]"},
    .examples = {{"kubus diff --from -10m", "the entire cluster"},
                 {"kubus diff --from 1200 --to 1300 deployment/shop"},
                 {"kubus diff --from -1h -n shop -o json"},
                 {"kubus diff --from -1h pods -A -l app=shop"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_diff
