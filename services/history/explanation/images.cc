#include "services/history/explanation/images.h"

#include "schemas/lib/base/json_reading.h"
#include "services/history/explanation/proofs.h"

namespace kubus::explanation {
namespace {

// Returns the Image of that name, which may lack its registry. Few users may list Images, so a
// missing right isn't recorded.
Object imported_image(Reader& reader, const std::string& name) {
  Reader optional(reader, reader.options());
  for (const Object& one : optional.list(schema::builtin_kind("kubus.io", "images"), "", "", 0)) {
    std::string full = string_in(section_of(one, "spec"), "image");
    if (full == name || full.ends_with("/" + name)) return one;
  }
  return {};
}

std::string field_of_container(const boost::json::object& holder, const char* list,
                               std::string_view container, const char* field) {
  for (const boost::json::value& one : array_in(holder, list)) {
    if (text_in(one, "name") == container) return string_in(one, field);
  }
  return "";
}

}  // namespace

bool has_imported_image(Reader& reader, const Object& pod) {
  boost::json::object spec = section_of(pod, "spec");
  return std::ranges::any_of(array_in(spec, "containers"), [&](const auto& container) {
    std::string name = string_in(container, "image");
    return name.starts_with("kubus.local/") || imported_image(reader, name);
  });
}

std::optional<NewContent> new_content_of(Reader& reader, const diagnosis::Finding& finding,
                                         const Witness& witness) {
  auto image_of = [&](const Object& pod) {
    return field_of_container(section_of(pod, "spec"), "containers", finding.container, "image");
  };
  auto id_of = [&](const Object& pod) {
    return field_of_container(section_of(pod, "status"), "containerStatuses", finding.container,
                              "imageID");
  };
  std::string name = image_of(witness.pod);
  if (name.empty() || image_of(finding.pod) != name) return std::nullopt;
  if (Object image = imported_image(reader, name)) {
    std::vector<Change> imports =
        touching(changes_after(reader, {image.key()}, witness.started), {"spec.digest"});
    std::erase_if(imports, [&](const Change& one) {
      return one.fields.empty() || one.time_ns / kSecond > finding.start;
    });
    if (imports.empty() || witness.failed != 0) return std::nullopt;
    const auto& before = imports.back().fields[0].before;
    if (!before || before == imports.front().fields[0].after) return std::nullopt;
    return NewContent{name, bare_text(*before), imports.front()};
  }
  // Only "NAME@DIGEST" is the same on all nodes.
  std::string before = id_of(witness.pod), now = id_of(finding.pod);
  size_t was = before.find('@'), is = now.find('@');
  bool comparable = was != before.npos && is != now.npos;
  if (comparable ? before.substr(was) == now.substr(is) : before == now) return std::nullopt;
  // Somebody may have imported the other content, so the right to see that is needed now.
  size_t refusals = reader.refusals();
  reader.list(schema::builtin_kind("kubus.io", "images"), "", "", 0);
  if (!comparable || reader.refusals() > refusals) return std::nullopt;
  return NewContent{name, before};
}

}  // namespace kubus::explanation
