#include "agents/proxy/refused/report.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/refusals/refused_rules.h"

namespace kubus::proxy {
namespace {

ObjectKey refusal_key(const std::string& node, const RefusedObject& about) {
  return {&schema::builtin_kind("", "events"), about.key.ns,
          refusals::refusal_event_name(node, about.uid)};
}

}  // namespace

void report_refusal(bus::Clock& clock, kit::Client& client, const std::string& node,
                    const RefusedObject& about, const std::string& complaint) {
  using boost::json::object;
  ObjectKey key = refusal_key(node, about);
  std::string now = codec::format_time(clock.wall_seconds());
  // Further lines quote the command, which may have the addresses of other namespaces.
  std::string message = fmt::format("node {} refuses its rules: {}", node,
                                    repaired_utf8(complaint.substr(0, complaint.find('\n'))));
  object event{{"metadata", object{{"name", key.name}}},
               {"involvedObject", object{{"apiVersion", about.key.kind->api_version()},
                                         {"kind", about.key.kind->kind},
                                         {"namespace", about.key.ns},
                                         {"name", about.key.name},
                                         {"uid", about.uid}}},
               {"type", "Warning"},
               {"reason", refusals::kRulesRefused},
               {"message", message},
               {"source", object{{"component", "proxy"}, {"host", node}}},
               {"count", 1},
               {"firstTimestamp", now},
               {"lastTimestamp", now}};
  auto create_if_missing = [&client, key, event](const Result<Object>& renewed) {
    if (!renewed && renewed.error().code == Code::kNotFound)
      client.create(*key.kind, key.ns, event, {}, [](const Result<Object>&) {});
  };
  client.merge_patch(key, serialize(object{{"message", message}, {"lastTimestamp", now}}), {},
                     create_if_missing);
}

void withdraw_refusal(kit::Client& client, const std::string& node, const RefusedObject& about) {
  client.remove(refusal_key(node, about), std::nullopt, {}, [](const Status&) {});
}

}  // namespace kubus::proxy
