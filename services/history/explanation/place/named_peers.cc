#include "services/history/explanation/place/named_peers.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/history/explanation/record/changes.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

std::string commands_of(const json::value& container) {
  std::string out;
  auto add = [&](const json::array& words) {
    for (const json::value& word : words) out.append(bare_text(word)).append("\n");
  };
  for (const char* field : {"command", "args"}) add(array_in(container, field));
  for (const char* probe : {"readinessProbe", "livenessProbe", "startupProbe"})
    add(array_in(object_in(object_in(container, probe), "exec"), "command"));
  return out;
}

}  // namespace

std::vector<references::Reference> named_of(const Object& holder, std::string_view resource) {
  auto out = references::references_of(holder.kind(), json_of(holder));
  std::erase_if(out, [&](const auto& one) {
    return one.target.kind->builtin_resource() != resource ||
           one.target.name == "kube-root-ca.crt" || one.use == references::Use::kImages;
  });
  return out;
}

std::string configuration_of(Reader& reader, const Object& holder, Revision at) {
  std::string out;
  for (const json::value& container : containers_of(holder)) {
    out += commands_of(container);
    for (const auto& variable : array_in(container, "env"))
      out.append(text_in(variable, "value")) += '\n';
  }
  for (const references::Reference& one : named_of(holder, "configmaps")) {
    json::object map = json_of(reader.get(one.target, at));
    for (const auto& entry : object_in(map, "data")) out.append(bare_text(entry.value())) += '\n';
  }
  return out;
}

bool is_host_of(const Object& service, const json::object& spec, std::string_view from,
                const std::string& word) {
  if (word == text_in(spec, "clusterIP") || word == text_in(spec, "externalName"))
    return word != "None";
  std::string full = fmt::format("{}.{}", service.name(), service.ns());
  // The first label may be that of a Pod behind a headless Service.
  std::string_view host = std::string_view(word).substr(0, word.find(kServiceDomain));
  return std::ranges::any_of(
      std::array{host, host.substr(host.find('.') + 1)}, [&](std::string_view name) {
        bool may_be_short =
            service.ns() == from && (name == host || text_in(spec, "clusterIP") == "None");
        return name == full || (may_be_short && name == service.name());
      });
}

std::map<ObjectKey, Object> services_around(Reader& reader, Period period, const std::string& ns,
                                            const std::set<std::string>& words) {
  constexpr size_t kMaxForeignNames = 16;
  constexpr uint32_t kMaxServices = 500;
  const schema::KindInfo& kind = schema::builtin_kind("", "services");
  std::map<ObjectKey, Object> out;
  for (uint64_t at : {uint64_t{0}, period.last, period.first}) {
    for (const Object& one : reader.list(kind, ns, "", kMaxServices, Revision(at)))
      out.emplace(one.key(), one);
  }
  std::map<bool, size_t> tried;
  for (const std::string& word : words) {
    std::vector<std::string> labels = split(word.substr(0, word.find(kServiceDomain)), '.');
    bool sure = has_phrase(word, kServiceDomain);
    if (labels.size() < 2 || (labels.size() > 2 && !sure) || labels.back() == ns) continue;
    if (tried[sure]++ >= kMaxForeignNames) continue;
    ObjectKey key{&kind, labels.back(), labels[labels.size() - 2]};
    // The word may be the name of a file, and then no right is missing.
    Reader guess(reader, reader.options());
    if (Object one = last_version_of(sure ? reader : guess, key)) out.emplace(key, one);
  }
  return out;
}

std::set<std::string> possible_hosts_in(const std::string& errors) {
  std::set<std::string> out = words_of(errors);
  std::erase_if(
      out, [&](const std::string& word) { return naming_of(errors, word, "") == Naming::kNone; });
  return out;
}

std::set<ObjectKey> secrets_read_by(const Object& holder) {
  std::set<ObjectKey> out;
  for (const references::Reference& one : named_of(holder, "secrets")) out.insert(one.target);
  return out;
}

std::vector<ObjectKey> services_called_by(Reader& reader, const Object& pod,
                                          const std::string& errors) {
  std::string ns(pod.ns());
  std::set<std::string> words = words_of(configuration_of(reader, pod));
  words.merge(possible_hosts_in(errors));
  std::vector<ObjectKey> out;
  for (const auto& entry : services_around(reader, {}, ns, words)) {
    const Object& service = entry.second;
    json::object spec = object_in(json_of(service), "spec");
    auto is_host = [&](const std::string& word) { return is_host_of(service, spec, ns, word); };
    if (std::ranges::any_of(words, is_host) && !selection_of(service)(pod) &&
        reader.get(entry.first))
      out.push_back(entry.first);
  }
  return out;
}

}  // namespace kubus::explanation
