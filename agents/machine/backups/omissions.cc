#include "agents/machine/backups/omissions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agents/machine/backups/saved_keys.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/net/bytestream/client.h"
#include "services/history/kept/transient_volumes.h"

namespace kubus::machine {
namespace {

// Returns "" if the backup lacks nothing of the object.
std::string name_as_omission(const Object& object) {
  std::string_view resource = object.kind().builtin_resource();
  const boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  if (resource == "images") return string_in(spec, "image");
  if (resource == "pods") {
    // The paths of a DaemonSet are those of its node, such as the logs.
    auto writes_to_host = [](const boost::json::value& volume) {
      return !value_in(volume, "hostPath").is_null() || !value_in(volume, "nfs").is_null();
    };
    const auto* owner = controller_reference(object);
    if (std::ranges::none_of(array_in(spec, "volumes"), writes_to_host) ||
        (owner != nullptr && text_of(owner->kind()) == "DaemonSet"))
      return "";
  }
  return fmt::format("{}/{}", object.ns(), object.name());
}

void add_omission(const char* what, std::vector<std::string> names, std::vector<std::string>* out) {
  constexpr size_t kMaxNamed = 5;
  if (names.empty()) return;
  size_t more = names.size() - std::min(names.size(), kMaxNamed);
  names.resize(names.size() - more);
  out->push_back(fmt::format("not in the backup: {} ({}{})", what, fmt::join(names, ", "),
                             more == 0 ? "" : fmt::format(" and {} more", more)));
}

// Returns the containers of one ready Pod of each workload.
std::vector<kept::PodContainer> sample_containers(const std::vector<Object>& pods) {
  std::vector<kept::PodContainer> out;
  std::set<std::string> owners;
  for (const Object& pod : pods) {
    const boost::json::value whole = codec::to_value(pod.kind(), pod.bytes());
    if (!has_true_condition(whole.as_object(), "Ready")) continue;
    const auto* owner = controller_reference(pod);
    if (owner != nullptr && !owners.insert(string_of(owner->uid())).second) continue;
    for (const auto& container : array_in(value_in(whole, "spec"), "containers"))
      out.push_back({pod, string_in(container, "name")});
  }
  return out;
}

void add_image_volumes(Session& session, const std::vector<Object>& pods,
                       std::vector<std::string>* out) {
  stream::StreamClient dialer(session.host().loop(), session.host().ports());
  auto fetch = [&](const kept::Tickets& tickets) {
    std::optional<kept::Collector> collector;
    return session.await<kept::Texts>([&](auto done) {
      collector.emplace(session.host().ports().clock, dialer, tickets, std::move(done));
    });
  };
  const std::vector<kept::PodContainer> containers = sample_containers(pods);
  auto answers = kept::transient_volumes(session, fetch, containers, containers::kListImageVolumes);
  std::vector<std::string> names;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i]) continue;
    const Object& pod = containers[i].pod;
    for (const auto& [path, written] : *answers[i])
      names.push_back(fmt::format("{} of {}/{}", printable(path), pod.ns(), pod.name()));
  }
  add_omission("the volumes of images that have no claim", std::move(names), out);
}

}  // namespace

Result<std::vector<std::string>> omissions_of_backup(Session& session, bool volumes) {
  struct Omitted {
    const char *group, *resource, *what;
  };
  std::vector<Omitted> sorts{{"kubus.io", "queues", "the messages of Queues"},
                             {"kubus.io", "images", "the content of imported images"}};
  // Listing all Pods would cost a small backup more than the rest.
  sorts.push_back(
      volumes ? Omitted{"", "pods", "the hostPath and NFS volumes of Pods"}
              : Omitted{"", "persistentvolumeclaims", "the files of claims, which need --volumes"});
  if (!volumes)
    sorts.push_back(
        {"kubus.io", "pushedimages", "the files of pushed images, which need --volumes"});
  std::vector<std::string> out;
  for (const Omitted& sort : sorts) {
    auto all = session.list_all(schema::builtin_kind(sort.group, sort.resource), "", "", "");
    if (!all && all.error().code == Code::kNotFound) continue;  // a store of an earlier release
    if (!all) return all.error();
    std::vector<std::string> names;
    for (const Object& object : all->items) {
      if (std::string name = name_as_omission(object); !name.empty())
        names.push_back(printable(name));
    }
    add_omission(sort.what, std::move(names), &out);
    if (sort.resource == std::string_view("pods")) add_image_volumes(session, all->items, &out);
  }
  auto saved = are_keys_saved(session);
  if (!saved) return saved.error();
  if (!*saved)
    out.push_back(fmt::format("{}, and the backup needs them: {}", kKeysNotSaved, kHowToSaveKeys));
  return out;
}

}  // namespace kubus::machine
