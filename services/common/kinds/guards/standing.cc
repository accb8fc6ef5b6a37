#include "services/common/kinds/guards/standing.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <iterator>

#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/token/person.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::guards {
namespace {

namespace json = boost::json;

// In the order of the enumeration.
constexpr std::array<std::string_view, 5> kExemptionNames{"Installation", "SecretAlone",
                                                          "OtherKinds", "Administrator", "Allowed"};

const v1::GuardedRelease* stored_release(const Object& guard) {
  const auto* spec = guard.as<v1::Guard>()->spec();
  return spec != nullptr ? spec->release() : nullptr;
}

std::vector<uint64_t> revisions_of(const flatbuffers::Vector<int64_t>* list) {
  return list != nullptr ? std::vector<uint64_t>(list->begin(), list->end())
                         : std::vector<uint64_t>();
}

json::object released_spec(const Object& object, const json::value& whole) {
  json::object spec = object_in(whole, "spec");
  if (is_workload(object.kind())) {
    for (const char* field : {"replicas", "paused", "suspend"}) spec.stable_erase(field);
    json::object& metadata = make_object(make_object(spec, "template"), "metadata");
    make_object(metadata, "annotations").stable_erase("kubectl.kubernetes.io/restartedAt");
    if (object_in(metadata, "annotations").empty()) metadata.stable_erase("annotations");
    return spec;
  }
  // A Service that is created again gets other addresses.
  for (const char* field : {"clusterIP", "clusterIPs"}) spec.stable_erase(field);
  if (object.kind().builtin_resource() != "ingresses") return spec;
  // The settings of an Ingress are annotations.
  json::object settings = object_in(object_in(whole, "metadata"), "annotations");
  settings.stable_erase("kubectl.kubernetes.io/last-applied-configuration");
  spec["annotations"] = std::move(settings);
  return spec;
}

}  // namespace

const schema::KindInfo& standing_kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "standingguards");
  return kKind;
}

bool is_workload(const schema::KindInfo& kind) {
  const std::string_view resource = kind.builtin_resource();
  return resource == "deployments" || resource == "statefulsets" || resource == "daemonsets" ||
         resource == "cronjobs";
}

bool is_revertible(const schema::KindInfo& kind) {
  const std::string_view resource = kind.builtin_resource();
  return is_workload(kind) || resource == "configmaps" || resource == "secrets" ||
         resource == "services" || requests::is_route(resource);
}

std::string_view name_of(Exemption exemption) {
  return kExemptionNames.at(static_cast<size_t>(exemption));
}

std::optional<GuardedRelease> release_of(const Object& guard) {
  const v1::GuardedRelease* stored = stored_release(guard);
  if (stored == nullptr) return std::nullopt;
  GuardedRelease out{revisions_of(stored->revisions()), revisions_of(stored->revertible()), {}};
  const auto* found = std::ranges::find(kExemptionNames, text_of(stored->exemption()));
  if (found != kExemptionNames.end())
    out.exemption = static_cast<Exemption>(found - kExemptionNames.begin());
  return out;
}

bool has_reverted(const Object& guard) {
  if (stored_release(guard) == nullptr) return false;
  const auto state = guard.field("status.state");
  return state == kReverting || state == kReverted;
}

std::string digest_of_content(const Object& object) {
  if (!object) return "";
  const json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::array content{released_spec(object, whole), object_in(whole, "data"),
                            object_in(whole, "binaryData")};
  return token::digest_of(json::serialize(content));
}

Contents contents_of(const Object& guard, const schema::Registry& kinds,
                     const std::vector<Object>& others) {
  Contents out;
  const v1::GuardedRelease* stored = stored_release(guard);
  for (const auto* one : Elements(stored != nullptr ? stored->contents() : nullptr)) {
    if (const auto* kind = kinds.by_resource(text_of(one->group()), text_of(one->resource()))) {
      out[{kind, std::string(guard.ns()), string_of(one->name())}] = {
          string_of(one->before()), string_of(one->after()),
          Revision(static_cast<uint64_t>(one->before_revision().value_or(0))),
          Revision(static_cast<uint64_t>(one->after_revision().value_or(0)))};
    }
  }
  std::vector<Object> reverted;
  std::ranges::copy_if(others, std::back_inserter(reverted), has_reverted);
  std::ranges::sort(reverted, std::greater(),
                    [](const Object& one) { return release_of(one).value().revisions; });
  for (const Object& other : reverted) {
    for (const auto& [key, former] : contents_of(other, kinds)) {
      const auto own = out.find(key);
      if (own != out.end() &&
          (former.after == own->second.before || own->second.earlier.contains(former.after)))
        own->second.earlier.insert(former.before);
    }
  }
  return out;
}

bool brings_back(const Contents& contents, const ObjectKey& key, const Object& before,
                 const Object& after) {
  const auto found = contents.find(key);
  if (found == contents.end() || found->second.before == found->second.after) return false;
  return digest_of_content(after) == found->second.after &&
         digest_of_content(before) != found->second.after;
}

bool is_unrepaired(const Contents& contents, const VersionReader& read) {
  return std::ranges::all_of(contents, [&](const auto& entry) {
    const auto& [key, content] = entry;
    const std::optional<Object> present = read(key, Revision());
    if (!present) return true;
    const std::string now = digest_of_content(*present);
    if (!key.kind->confidential)
      return now == content.before || now == content.after || content.earlier.contains(now);
    return std::ranges::any_of(std::array{content.before_at, content.after_at}, [&](Revision at) {
      const std::optional<Object> version = read(entry.first, at);
      return !version || digest_of_content(*version) == now;
    });
  });
}

}  // namespace kubus::guards
