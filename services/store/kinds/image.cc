// Image: its name and digest, and what nodes can change.
#include <algorithm>

#include "schemas/lib/base/hex.h"
#include "services/common/kinds/images/pushed.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kNodeActor = "images:";

std::string check_digest(std::string_view text) {
  constexpr std::string_view kAlgorithm = "sha256:";
  constexpr size_t kHexDigits = 64;
  bool valid = text.starts_with(kAlgorithm) && is_hex(text.substr(kAlgorithm.size()), kHexDigits);
  return valid ? "" : "must be sha256: and 64 hexadecimal digits";
}

// The spec without one node's entry.
json::object spec_without(const json::object& image, std::string_view node) {
  json::object out = object_in(image, "spec");
  json::value* nodes = out.if_contains("nodes");
  if (nodes == nullptr || !nodes->is_object()) return out;
  nodes->as_object().erase(node);
  if (nodes->as_object().empty()) out.erase("nodes");
  return out;
}

class Image final : public KindBehaviour {
 public:
  // A node reports only whether it has the image itself.
  Status admit_change(Context& ctx, const json::object& before,
                      json::object& after) const override {
    if (!ctx.actor.starts_with(kNodeActor)) return {};
    std::string_view node = ctx.actor.substr(kNodeActor.size());
    if (spec_without(before, node) == spec_without(after, node)) return {};
    return forbidden(ctx.kind, ctx.name, "a node can change its own entry in spec.nodes only");
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    const Checked spec = c.at("spec");
    if (spec.text("image").empty()) spec.required("image");
    bool is_new =
        before == nullptr || text_in(object_in(*before, "spec"), "image") != spec.text("image");
    if (is_new && pushed::has_host(spec.text("image")))
      spec.invalid("image", "its host is reserved for pushed images");
    spec.match("digest", check_digest);
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Image, Image);

}  // namespace kubus::store::kinds
