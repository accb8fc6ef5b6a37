// Patches and applies: "KIND\nDOCUMENT\nPATCH", both in JSON, with the document on one line. A
// patch must change the document completely or not at all, with the same result each time. The
// fields that an apply assigns to its manager must survive encoding.
#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/ownership.h"
#include "schemas/lib/patch/patch.h"
#include "schemas/lib/patch/table_patch.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;
namespace json = boost::json;

template <class F>
void check_patch(const schema::KindInfo& kind, const json::value& doc, const F& patch) {
  json::value one = doc, two = doc;
  Status first = patch(one), second = patch(two);
  KUBUS_CHECK(first.ok() == second.ok());
  KUBUS_CHECK(one == two);
  if (!first.ok()) {
    KUBUS_CHECK(one == doc);
    return;
  }
  if (auto bytes = codec::from_value(kind, one, nullptr)) KUBUS_CHECK(codec::verify(kind, *bytes));
}

// A merge patch has the same effect as a table.
void check_table(const schema::KindInfo& kind, const json::value& doc, const json::value& merge) {
  auto table = patch::as_table(kind, merge);
  if (!table) return;
  auto again = patch::as_merge(kind, *table);
  KUBUS_CHECK(again);
  auto result_of = [&](const json::value& change) {
    json::value changed = doc;
    patch::merge_patch(changed, change);
    auto bytes = codec::from_value(kind, changed, nullptr);
    return bytes ? codec::to_value(kind, *bytes) : json::value();
  };
  KUBUS_CHECK(result_of(merge) == result_of(*again));
}

void check_managers(const std::vector<patch::Manager>& managers) {
  for (const patch::Manager& m : managers) {
    const patch::FieldSet& fields = m.fields.set();
    Buffer compact;
    fields.to_compact(&compact);
    auto again = patch::FieldSet::from_compact(compact);
    KUBUS_CHECK(again && *again == fields);
    auto shown = patch::FieldSet::from_fields_v1(fields.to_fields_v1());
    KUBUS_CHECK(shown && *shown == fields);
    fields.paths(64);
    for (const patch::Manager& other : managers) {
      bool common = !fields.common(other.fields.set()).empty();
      KUBUS_CHECK(patch::FieldSet::meet(compact, other.fields.set()) == common);
    }
  }
}

// Applies to a new object, then to one of another manager.
void check_apply(const schema::KindInfo& kind, const json::value& doc, const json::value& applied) {
  if (!applied.is_object() || !codec::from_value(kind, applied, nullptr)) return;
  patch::Manager one{.name = "one", .apply = true, .api_version = kind.api_version()};
  patch::Manager other{.name = "other", .api_version = kind.api_version()};
  for (const json::value& live : {json::value(), doc}) {
    std::vector<patch::Manager> managers;
    if (live.is_object())
      patch::note_update(kind, patch::difference(*kind.type, nullptr, live), other, &managers);
    for (bool force : {false, true}) {
      std::vector<patch::Manager> now = managers;
      auto merged = patch::apply(kind, live, applied, one, force, &now);
      KUBUS_CHECK(merged || !force || merged.error().code != Code::kConflict);
      if (!merged) continue;
      check_managers(now);
      // A repetition must change nothing, and conflict with no manager that was overruled.
      auto again = patch::apply(kind, *merged, applied, one, force, &now);
      KUBUS_CHECK(again && *again == *merged);
    }
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  const schema::KindInfo& kind = fuzz::kind_of(in.line());
  auto object = codec::from_json(kind, in.line(), nullptr);
  auto patch = codec::parse_json(in.rest(), nullptr);
  if (!object || !patch) return 0;
  json::value doc = codec::to_value(kind, *object);
  check_patch(kind, doc, [&](json::value& v) { return patch::json_patch(v, *patch); });
  if (auto fields = patch::FieldSet::from_fields_v1(*patch)) {
    auto again = patch::FieldSet::from_fields_v1(fields->to_fields_v1());
    KUBUS_CHECK(again && *again == *fields);
  }
  if (!patch->is_object()) return 0;
  check_patch(kind, doc, [&](json::value& v) {
    patch::merge_patch(v, *patch);
    return Status();
  });
  check_patch(kind, doc,
              [&](json::value& v) { return patch::strategic_merge(*kind.type, v, *patch); });
  check_table(kind, doc, *patch);
  for (const auto& member : patch->get_object()) {
    if (auto merge = patch::as_merge(kind, {*object, {std::string(member.key())}}))
      patch::keeps_canonical(*kind.type, doc.get_object(), merge->get_object());
  }
  check_apply(kind, doc, *patch);
  return 0;
}
