// Compiles Node objects.
#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/net/bytestream/keys.h"

namespace kubus::scheduler {
namespace {

constexpr std::string_view kOs = "kubernetes.io/os";

void add_labels(const Object& node, Names& names, Facts* out) {
  const auto* labels = node.meta().labels();
  if (!labels) return;
  for (const auto* e : *labels)
    out->labels.emplace_back(names.intern(text_of(e->key())), names.intern(text_of(e->value())));
  std::sort(out->labels.begin(), out->labels.end());
}

void add_allocatable(const core::v1::NodeStatus& status, Names& names, Facts* out) {
  if (!status.allocatable()) return;
  for (const auto* e : *status.allocatable()) {
    Resource r = resource_named(text_of(e->key()));
    int64_t amount = amount_of(r, text_of(e->value()));
    if (r != kResources) {
      out->allocatable[r] = amount;
    } else {
      out->extended.emplace_back(names.intern(text_of(e->key())), amount);
    }
  }
  std::sort(out->extended.begin(), out->extended.end());
}

void add_images(const core::v1::NodeStatus& status, Names& names, Facts* out) {
  if (!status.images()) return;
  for (const auto* image : *status.images()) {
    if (!image->names()) continue;
    for (const auto* name : *image->names())
      out->images.emplace_back(names.intern(text_of(name)), image->size_bytes().value_or(0));
  }
  std::sort(out->images.begin(), out->images.end());
  auto same = [](const auto& a, const auto& b) { return a.first == b.first; };
  out->images.erase(std::unique(out->images.begin(), out->images.end(), same), out->images.end());
}

}  // namespace

std::optional<NameId> Facts::label(NameId key) const {
  auto at = std::lower_bound(labels.begin(), labels.end(), std::pair(key, kNoName));
  if (at == labels.end() || at->first != key) return std::nullopt;
  return at->second;
}

Facts facts_of(const Object& node, Names& names) {
  Facts out;
  out.name = names.intern(node.name());
  out.present = true;
  add_labels(node, names, &out);
  out.os = out.label(names.intern(kOs)).value_or(kNoName);
  out.is_guest = guests::is_guest(node);
  // Simulated nodes have no byte streams, and run any image.
  out.lacks_pushed_images =
      node.annotation(stream::kEndpointAnnotation) && !node.annotation(pushed::kPortAnnotation);
  out.port_owners = machine_ports::Record::of(node);
  out.zone = node.label("topology.kubernetes.io/zone").value_or("");
  if (const auto* spec = node.as<core::v1::Node>()->spec()) {
    out.unschedulable = spec->unschedulable().value_or(false);
    if (spec->taints()) {
      for (const auto* t : *spec->taints())
        out.taints.push_back({names.intern(text_of(t->key())), names.intern(text_of(t->value())),
                              effect_named(text_of(t->effect()))});
    }
  }
  if (const auto* status = node.as<core::v1::Node>()->status()) {
    add_allocatable(*status, names, &out);
    add_images(*status, names, &out);
  }
  return out;
}

}  // namespace kubus::scheduler
