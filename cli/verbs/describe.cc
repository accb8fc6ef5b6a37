#include <algorithm>
#include <cstdio>
#include <iostream>

#include "cli/guards/guarding.h"
#include "cli/history/arguments.h"
#include "cli/objects/bare_names.h"
#include "cli/objects/description.h"
#include "cli/objects/printer.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli::verb_describe {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_at_option(options);
}

// A reader who may read the object still gets the rest of its description.
Status report_forbidden(const char* section, const Error& error) {
  if (error.code != Code::kForbidden) return error;
  std::cout << section << ": <unknown: " << error.message << ">\n";
  return {};
}

// Prints the addresses behind a Service at that time.
Status describe_endpoints(Session& session, const Object& service, const ReadPoint& at) {
  if (service.field("spec.type") == "ExternalName") return {};
  Selection slices{
      &schema::builtin_kind("discovery.k8s.io", "endpointslices"), std::string(service.ns()), {}};
  auto found =
      read_objects(session, slices, "kubernetes.io/service-name=" + std::string(service.name()), "",
                   at.revision);
  if (!found) return report_forbidden("Endpoints", found.error());
  std::cout << endpoints_text(*found);
  return {};
}

// Prints the Events about the object at that time, oldest first.
Status describe_events(Session& session, const Object& object, const ReadPoint& at) {
  const auto* kind = &schema::builtin_kind("", "events");
  std::string ns = object.ns().empty() ? "default" : std::string(object.ns());
  auto items = read_objects(session, {kind, ns, {}}, "",
                            "involvedObject.name=" + std::string(object.name()) +
                                ",involvedObject.kind=" + object.kind().kind,
                            at.revision);
  if (!items) return report_forbidden("Events", items.error());
  if (items->empty()) {
    std::printf("Events: <none>\n");
    return {};
  }
  std::printf("Events:\n");
  std::sort(items->begin(), items->end(),
            [](const Object& a, const Object& b) { return a.revision() < b.revision(); });
  print_objects(*kind, *items, Output::kTable, false, at.time_ns / kNanosPerSecond);
  return {};
}

Status run(const Invocation& call) {
  auto selections = selections_or_namesakes(call, Namesakes::kAll);
  if (!selections) return selections.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  bool first = true;
  for (const Selection& s : *selections) {
    auto objects = read_objects(**session, s, call.options.text("selector"),
                                call.options.text("field-selector"), at->revision);
    if (!objects) return objects.error();
    for (const Object& o : *objects) {
      if (!std::exchange(first, false)) std::printf("\n\n");
      if (s.names == call.words) std::cout << "Kind: " << o.kind().kind << "\n";  // looked up
      std::cout << description_of(o);
      if (&o.kind() == &schema::builtin_kind("", "services")) {
        if (Status e = describe_endpoints(**session, o, *at); !e) return e;
      }
      if (std::string left = o.kind() == guards::kind() ? left_by_guard(**session, o) : "";
          !left.empty())
        std::cout << "Left as it is:\n" << left;
      if (Status e = describe_events(**session, o, *at); !e) return e;
    }
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "describe",
    .group = VerbGroup::kObjects,
    .summary = "Show objects field by field, with their Events",
    .usage = {"describe KIND [NAME…] [options]", "describe KIND/NAME… [options]"},
    .details =
        "Leaves out IDs, what every Pod has by default, and the values of Secrets. `kubus get -o "
        "yaml` shows everything.",
    .examples = {{"kubus describe pod web"},
                 {"kubus describe nodes"},
                 {"kubus describe pod web --at -1h", "an hour ago"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_describe
