#include "bus/kit/patch_forms.h"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::kit {
namespace {

std::optional<patch::TablePatch> table_patch_for(const schema::Registry& kinds,
                                                 const wire::OperationT& op) {
  if (op.verb != wire::Verb::Patch || op.patch_type != wire::PatchType::Merge) return std::nullopt;
  const schema::KindInfo* kind = kinds.by_resource(op.group, op.resource);
  if (kind == nullptr || kind->body_of(op.subresource) != *kind) return std::nullopt;
  boost::json::monotonic_resource memory;
  std::vector<codec::Problem> duplicates;
  auto merge = codec::parse_json(as_text(op.patch), &duplicates, &memory);
  if (!merge || !duplicates.empty()) return std::nullopt;
  return patch::as_table(*kind, *std::move(merge));
}

}  // namespace

void use_table_patches(const schema::Registry& kinds, wire::RequestT* request) {
  for (const auto& op : request->operations) {
    std::optional<patch::TablePatch> table = table_patch_for(kinds, *op);
    if (!table) continue;
    op->patch.clear();
    op->object = std::move(table->values);
    op->paths = std::move(table->paths);
    request->version = wire::kTablesVersion;
  }
}

wire::RequestT with_text_patches(const schema::Registry& kinds, const wire::Request& request) {
  wire::RequestT out;
  request.UnPackTo(&out);
  out.version = 1;
  for (flatbuffers::uoffset_t i = 0; i < request.operations()->size(); ++i) {
    const wire::Operation& sent = *request.operations()->Get(i);
    if (!wire::has_table_patch(sent)) continue;
    wire::OperationT& op = *out.operations[i];
    auto merge = wire::merge_in(sent, *kinds.by_resource(op.group, op.resource));
    if (!merge) continue;  // the store refuses the empty patch
    const std::string text = boost::json::serialize(*merge);
    op.patch.assign(text.begin(), text.end());
    op.object.clear();
    op.paths.clear();
  }
  return out;
}

}  // namespace kubus::kit
