// The checks of a CustomResourceDefinition outside its schemas.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr size_t kMaxSelectableFields = 8;
constexpr size_t kMaxDeprecationBytes = 256;
constexpr std::string_view kApprovalKey = "api-approved.kubernetes.io";

std::string_view as_view(const json::value& value) {
  return value.is_string() ? std::string_view(value.get_string()) : std::string_view();
}

void check_label(std::string_view name, const Path& path, Report* report) {
  std::string wrong = validation::check_dns1035_label(name);
  if (!wrong.empty()) report->invalid(path, json::value(name), wrong);
}

void check_names(const json::value& names, const Path& path, Report* report) {
  for (std::string_view key : {"plural", "singular"}) {
    if (!text_in(names, key).empty()) check_label(text_in(names, key), path.child(key), report);
  }
  for (std::string_view key : {"kind", "listKind"}) {
    std::string wrong = validation::check_dns1035_label(to_lower(text_in(names, key)));
    if (text_in(names, key).empty() || wrong.empty()) continue;
    report->invalid(path.child(key), value_in(names, key),
                    fmt::format("may have mixed case, but should otherwise match: {}", wrong));
  }
  for (std::string_view key : {"shortNames", "categories"}) {
    const json::array& list = array_in(names, key);
    for (size_t i = 0; i < list.size(); ++i)
      check_label(as_view(list[i]), path.child(key).index(i), report);
  }
  if (!text_in(names, "kind").empty() && text_in(names, "kind") == text_in(names, "listKind"))
    report->invalid(path.child("listKind"), value_in(names, "kind"),
                    "kind and listKind may not be the same");
}

void check_choice(const json::value& parent, std::string_view key, const json::array& allowed,
                  const Path& path, Report* report) {
  if (text_in(parent, key).empty()) return report->required(path.child(key));
  if (std::find(allowed.begin(), allowed.end(), value_in(parent, key)) == allowed.end())
    report->unsupported(path.child(key), value_in(parent, key), allowed);
}

// Returns whether the path is valid.
bool check_json_path(std::string_view text, const Path& path, Report* report) {
  if (text.empty()) {
    report->required(path);
  } else if (text[0] != '.') {
    report->invalid(path, json::value(text), "must be a simple json path starting with .");
  }
  return text.starts_with('.');
}

void check_scale_paths(const json::value& scale, const Path& path, Report* report) {
  if (scale.is_null()) return;
  auto check = [&](std::string_view key, bool in_spec, bool in_status, std::string_view under) {
    std::string_view text = text_in(scale, key);
    if (!check_json_path(text, path.child(key), report)) return;
    if ((in_spec && text.starts_with(".spec.")) || (in_status && text.starts_with(".status.")))
      return;
    report->invalid(path.child(key), json::value(text),
                    fmt::format("should be a json path under {}", under));
  };
  check("specReplicasPath", true, false, ".spec");
  check("statusReplicasPath", false, true, ".status");
  if (!text_in(scale, "labelSelectorPath").empty())
    check("labelSelectorPath", true, true, "either .spec or .status");
}

void check_column(const json::value& column, const Path& path, Report* report) {
  auto check = [&](std::string_view key, const std::string& choices) {
    std::vector<std::string> allowed = split(choices, ',');
    std::string detail = fmt::format("must be one of {}", choices);
    if (text_in(column, key).empty()) return report->required(path.child(key), detail);
    if (std::ranges::count(allowed, text_in(column, key)) == 0)
      report->invalid(path.child(key), value_in(column, key), detail);
  };
  if (text_in(column, "name").empty()) report->required(path.child("name"));
  check("type", "boolean,date,integer,number,string");
  if (!text_in(column, "format").empty())
    check("format", "byte,date,date-time,double,float,int32,int64,password");
  check_json_path(text_in(column, "jsonPath"), path.child("JSONPath"), report);
}

void check_selectable(const json::array& fields, const Node& root, const Path& path,
                      Report* report) {
  std::set<std::string> seen;
  for (size_t i = 0; i < fields.size(); ++i) {
    Path field = path.index(i), at = field.child("jsonPath");
    const json::value& text = value_in(fields[i], "jsonPath");
    Result<FieldTarget> target = resolve_field_path(root, as_view(text), Brackets::kRefused);
    if (as_view(text).empty()) {
      report->required(at);
    } else if (!target) {
      report->invalid(at, text, fmt::format("is an invalid path: {}", target.error().message));
    } else {
      if (target->text == "metadata" || target->text.starts_with("metadata."))
        report->invalid(at, text, "must not point to fields in metadata");
      Type type = target->node ? target->node->type : Type::kAny;
      if (type != Type::kString && type != Type::kBoolean && type != Type::kInteger) {
        report->invalid(at, text,
                        "must point to a field of type string, boolean or integer. Enum string "
                        "fields and strings with formats are allowed.");
      }
      if (!seen.insert(target->text).second) report->duplicate(at, &text);
    }
  }
  if (seen.size() > kMaxSelectableFields) report->too_many(path, seen.size(), kMaxSelectableFields);
}

void check_deprecation(const json::value& version, const Path& path, Report* report) {
  const json::value& warning = value_in(version, "deprecationWarning");
  if (warning.is_null()) return;
  if (!flag_in(version, "deprecated"))
    return report->invalid(path, warning, "can only be set for deprecated versions");
  std::string_view text = as_view(warning);
  if (text.size() > kMaxDeprecationBytes)
    report->invalid(path, warning, "must be <= 256 characters long");
  if (text.empty()) report->invalid(path, warning, "must not be an empty string");
  for (size_t i = 0; i < text.size(); ++i) {
    auto c = static_cast<unsigned char>(text[i]);
    bool c1 = c == 0xC2 && i + 1 < text.size() && static_cast<unsigned char>(text[i + 1]) <= 0xA0;
    if (c >= ' ' && c != 0x7F && !c1) continue;
    return report->invalid(path, warning,
                           fmt::format("must only contain printable UTF-8 characters; "
                                       "non-printable character found at index {}",
                                       i));
  }
}

const json::value& schema_of(const json::value& version) {
  return value_in(value_in(version, "schema"), "openAPIV3Schema");
}

class VersionCheck {
 public:
  VersionCheck(const json::array& versions, const json::array& old, const Path& spec,
               Report* report)
      : versions_(versions), spec_(spec), report_(*report) {
    for (const json::value& version : old)
      old_schemas_[text_in(version, "name")] = &schema_of(version);
  }

  void check() {
    Path all = spec_.child("versions");
    std::set<std::string_view> names;
    json::array shown_names;
    size_t stored = 0;
    for (size_t i = 0; i < versions_.size(); ++i) {
      version(i, all.index(i));
      names.insert(text_in(versions_[i], "name"));
      shown_names.push_back(value_in(versions_[i], "name"));
      stored += flag_in(versions_[i], "storage") ? 1 : 0;
    }
    if (names.size() != versions_.size())
      report_.invalid(all, shown_names, "must contain unique version names");
    if (stored != 1)
      report_.invalid(all, shown_names, "must have exactly one version marked as storage version");
  }

 private:
  // Kubernetes reports what all versions have in common once, as a field of spec.
  bool shared(std::string_view key) const {
    return std::all_of(versions_.begin() + 1, versions_.end(), [&](const json::value& version) {
      return value_in(version, key) == value_in(versions_[0], key);
    });
  }

  static bool has_status(const json::value& version) {
    return !value_in(value_in(version, "subresources"), "status").is_null();
  }

  void schema(size_t i, const Path& path) {
    const json::value& given = schema_of(versions_[i]);
    if (given.is_null()) {
      root_ = Node();
      return report_.required(path.child("schema.openAPIV3Schema"));
    }
    if (same_schema_ && i > 0) return;
    root_ = read_schema(given);
    auto old = old_schemas_.find(text_in(versions_[i], "name"));
    SchemaContext context{same_schema_ ? std::any_of(versions_.begin(), versions_.end(), has_status)
                                       : has_status(versions_[i]),
                          old != old_schemas_.end() && *old->second == given};
    check_schema(given, root_, context,
                 same_schema_ ? spec_.child("validation.openAPIV3Schema")
                              : path.child("schema.openAPIV3Schema"),
                 &report_);
  }

  void version(size_t i, const Path& path) {
    if (i == 0) {
      same_schema_ = shared("schema");
      same_subresources_ = shared("subresources");
      same_columns_ = shared("additionalPrinterColumns");
      same_selectable_ = same_schema_ && shared("selectableFields");
    }
    const json::value& v = versions_[i];
    check_label(text_in(v, "name"), path.child("name"), &report_);
    check_deprecation(v, path.child("deprecationWarning"), &report_);
    schema(i, path);
    if (i == 0 || !same_subresources_) {
      check_scale_paths(value_in(value_in(v, "subresources"), "scale"),
                        (same_subresources_ ? spec_ : path).child("subresources.scale"), &report_);
    }
    const json::array& columns = array_in(v, "additionalPrinterColumns");
    for (size_t c = 0; c < columns.size() && (i == 0 || !same_columns_); ++c)
      check_column(columns[c],
                   (same_columns_ ? spec_ : path).child("additionalPrinterColumns").index(c),
                   &report_);
    if (i == 0 || !same_selectable_) {
      check_selectable(array_in(v, "selectableFields"), root_,
                       (same_selectable_ ? spec_ : path).child("selectableFields"), &report_);
    }
  }

  const json::array& versions_;
  const Path& spec_;
  Report& report_;
  std::map<std::string_view, const json::value*> old_schemas_;
  Node root_;  // of the version that is being checked
  bool same_schema_ = false, same_subresources_ = false, same_columns_ = false,
       same_selectable_ = false;
};

void check_webhook_url(const json::value& url, const Path& path, Report* report) {
  std::string_view text = as_view(url);
  auto refuse = [&](std::string_view why) { report->invalid(path, url, why); };
  if (!text.empty() &&
      !find_format("uri", Type::kString)->accepts(text.substr(0, text.find('#'))) &&
      text.find(':') != text.npos)
    return report->required(path, "url must be a valid URL; desired format: https://host[/path]");
  size_t start = text.find("://");
  std::string_view rest = start == text.npos ? "" : text.substr(start + 3);
  std::string_view host = rest.substr(0, rest.find_first_of("/?#"));
  if (to_lower(text.substr(0, 6)) != "https:")
    refuse("'https' is the only allowed URL scheme; desired format: https://host[/path]");
  if (host.empty() || host.ends_with('@'))
    refuse("host must be specified; desired format: https://host[/path]");
  if (host.find('@') != host.npos) refuse("user information is not permitted in the URL");
  if (text.find('#') < text.size() - 1) refuse("fragments are not permitted in the URL");
  text = text.substr(0, text.find('#'));
  if (text.find('?') < text.size() - 1) refuse("query parameters are not permitted in the URL");
}

void check_webhook_service(const json::value& service, const Path& path, Report* report) {
  for (std::string_view key : {"name", "namespace"}) {
    if (text_in(service, key).empty()) report->required(path.child(key));
  }
  if (int64_t port = number_in(service, "port", 443); port < 1 || port > 65535)
    report->invalid(path.child("port"), port,
                    "port is not valid: must be between 1 and 65535, inclusive");
  std::string text = string_in(service, "path");
  if (text.empty() || text == "/") return;
  auto refuse = [&](std::string_view why) {
    report->invalid(path.child("path"), json::value(text), why);
  };
  if (text[0] != '/') refuse("must start with a '/'");
  std::vector<std::string> segments = split(text.substr(1), '/');
  for (size_t i = 0; i < segments.size(); ++i) {
    std::string wrong = validation::check_dns1123_subdomain(segments[i]);
    if (segments[i].empty()) {
      refuse(fmt::format("segment[{}] may not be empty", i));
    } else if (!wrong.empty()) {
      refuse(fmt::format("segment[{}]: {}", i, wrong));
    }
  }
}

void check_review_versions(const json::array& versions, const Path& path, Report* report) {
  if (versions.empty()) return report->required(path);
  std::set<std::string_view> seen;
  for (size_t i = 0; i < versions.size(); ++i) {
    if (seen.insert(as_view(versions[i])).second) {
      check_label(as_view(versions[i]), path.index(i), report);
    } else {
      report->invalid(path.index(i), versions[i], "duplicate version");
    }
  }
  if (!seen.contains("v1") && !seen.contains("v1beta1"))
    report->invalid(path, versions, "must include at least one of v1, v1beta1");
}

const json::value& client_of(const json::value& spec) {
  return value_in(value_in(value_in(spec, "conversion"), "webhook"), "clientConfig");
}

bool has_unusable_bundle(const json::value& spec) {
  std::string_view bundle = text_in(client_of(spec), "caBundle");
  if (bundle.empty()) return false;
  std::optional<Buffer> pem = codec::from_base64(bundle);
  return !pem || as_text(*pem).find("-----BEGIN CERTIFICATE-----") == std::string_view::npos;
}

void check_conversion(const json::value& spec, const Path& path, Report* report) {
  const json::value& conversion = value_in(spec, "conversion");
  if (conversion.is_null()) return;
  check_choice(conversion, "strategy", {"None", "Webhook"}, path, report);
  const json::value& client = client_of(spec);
  const json::array& versions =
      array_in(value_in(conversion, "webhook"), "conversionReviewVersions");
  Path at = path.child("webhookClientConfig"), versions_at = path.child("conversionReviewVersions");
  if (text_in(conversion, "strategy") != "Webhook") {
    constexpr std::string_view kOnlyWebhook =
        "should not be set when strategy is not set to Webhook";
    if (!client.is_null()) report->forbidden(at, kOnlyWebhook);
    if (!versions.empty()) report->forbidden(versions_at, kOnlyWebhook);
    return;
  }
  const json::value &url = value_in(client, "url"), &service = value_in(client, "service");
  if (client.is_null()) {
    report->required(at, "required when strategy is set to Webhook");
  } else if (url.is_null() == service.is_null()) {
    report->required(at, "exactly one of url or service is required");
  } else if (service.is_null()) {
    check_webhook_url(url, at.child("url"), report);
  } else {
    check_webhook_service(service, at.child("service"), report);
  }
  check_review_versions(versions, versions_at, report);
}

void check_stored_versions(const json::object& definition, Report* report) {
  const json::array& stored = array_in(value_in(definition, "status"), "storedVersions");
  Path root, path = root.child("status.storedVersions");
  if (stored.empty())
    return report->invalid(path, nullptr, "must have at least one stored version");
  std::set<std::string_view> names;
  for (const json::value& version : array_in(value_in(definition, "spec"), "versions"))
    names.insert(text_in(version, "name"));
  for (size_t i = 0; i < stored.size(); ++i) {
    if (names.contains(as_view(stored[i]))) continue;
    report->invalid(
        path.index(i), stored[i],
        fmt::format(
            "missing from spec.versions; {0} was previously a storage version, and must remain in "
            "spec.versions until a storage migration ensures no data remains persisted in {0} and "
            "removes {0} from status.storedVersions",
            as_view(stored[i])));
  }
}

enum class Approval : uint8_t { kMissing, kInvalid, kGiven };

Approval approval_of(const json::object& definition) {
  std::string_view text =
      text_in(value_in(value_in(definition, "metadata"), "annotations"), kApprovalKey);
  if (text.empty()) return Approval::kMissing;
  size_t host = text.find("://");
  bool url = host != text.npos && host > 0 && text.size() > host + 3 && text[host + 3] != '/' &&
             find_format("uri", Type::kString)->accepts(text);
  return url || text.starts_with("unapproved") ? Approval::kGiven : Approval::kInvalid;
}

// The groups of the Kubernetes project need a link to their review.
void check_approval(const json::object& definition, const json::object* old, Report* report) {
  std::string group = fmt::format(".{}", text_in(value_in(definition, "spec"), "group"));
  if (!group.ends_with(".k8s.io") && !group.ends_with(".kubernetes.io")) return;
  Approval approval = approval_of(definition);
  if (approval == Approval::kGiven || (old != nullptr && approval_of(*old) == approval)) return;
  Path root, annotations = root.child("metadata.annotations"), path = annotations.key(kApprovalKey);
  std::string detail = fmt::format(
      "protected groups must have approval annotation \"{}\"{}, see "
      "https://github.com/kubernetes/enhancements/pull/1111",
      kApprovalKey,
      approval == Approval::kMissing
          ? ""
          : " with either a URL or a reason starting with \"unapproved\"");
  if (approval == Approval::kMissing) return report->required(path, detail);
  report->invalid(path,
                  value_in(value_in(value_in(definition, "metadata"), "annotations"), kApprovalKey),
                  detail);
}

void check_identity(const json::object& definition, const Path& path, Report* report) {
  const json::value& spec = value_in(definition, "spec");
  const json::value& names = value_in(spec, "names");
  std::string_view name = text_in(value_in(definition, "metadata"), "name"),
                   group = text_in(spec, "group");
  if (!name.empty() && name != fmt::format("{}.{}", text_in(names, "plural"), group))
    report->invalid(Path().child("metadata.name"), json::value(name),
                    "must be spec.names.plural+\".\"+spec.group");
  if (group.empty()) {
    report->required(path.child("group"));
  } else if (std::string wrong = validation::check_dns1123_subdomain(group); !wrong.empty()) {
    report->invalid(path.child("group"), json::value(group), wrong);
  } else if (group.find('.') == group.npos) {
    report->invalid(path.child("group"), json::value(group),
                    "should be a domain with at least one dot");
  }
  check_choice(spec, "scope", {"Cluster", "Namespaced"}, path, report);
  for (std::string_view key : {"plural", "singular", "kind", "listKind"}) {
    if (text_in(names, key).empty()) report->required(path.child("names").child(key));
  }
  check_names(names, path.child("names"), report);
}

void check_update(const json::value& spec, const json::object& old, const Path& path,
                  Report* report) {
  const json::value& was = value_in(old, "spec");
  auto keep = [&](const json::value& now, const json::value& before, std::string_view key,
                  const Path& parent) {
    if (text_in(now, key) != text_in(before, key))
      report->invalid(parent.child(key), json::value(text_in(now, key)), "field is immutable");
  };
  Path names = path.child("names");
  keep(spec, was, "group", path);
  keep(value_in(spec, "names"), value_in(was, "names"), "plural", names);
  const json::array& conditions = array_in(value_in(old, "status"), "conditions");
  if (std::none_of(conditions.begin(), conditions.end(), [](const json::value& c) {
        return text_in(c, "type") == "Established" && text_in(c, "status") == "True";
      }))
    return;
  keep(spec, was, "scope", path);
  keep(value_in(spec, "names"), value_in(was, "names"), "kind", names);
  // Charts install a placeholder, which a controller replaces.
  if (has_unusable_bundle(spec) && !has_unusable_bundle(was)) {
    report->invalid(path.child("conversion.webhookClientConfig.caBundle"),
                    value_in(client_of(spec), "caBundle"),
                    "unable to load root certificates: unable to parse bytes as PEM block");
  }
}

void add_unknown_formats(const json::value& schema, std::set<std::string_view>* out) {
  if (!schema.is_object()) return;
  std::string_view format = text_in(schema, "format"), type = text_in(schema, "type");
  if (!format.empty() && !find_format(format, type_named(type))) out->insert(format);
  for (const auto& property : object_in(schema, "properties"))
    add_unknown_formats(property.value(), out);
  for (std::string_view key : {"items", "additionalProperties", "not"})
    add_unknown_formats(value_in(schema, key), out);
  for (std::string_view key : {"allOf", "anyOf", "oneOf"}) {
    for (const json::value& nested : array_in(schema, key)) add_unknown_formats(nested, out);
  }
}

std::set<std::string_view> unknown_formats(const json::array& versions) {
  std::set<std::string_view> out;
  for (const json::value& version : versions) add_unknown_formats(schema_of(version), &out);
  return out;
}

}  // namespace

void fill_definition_defaults(json::object& definition) {
  json::object& spec = make_object(definition, "spec");
  json::object& names = make_object(spec, "names");
  if (std::string kind = string_in(names, "kind"); !kind.empty()) {
    if (text_in(names, "singular").empty()) names["singular"] = to_lower(kind);
    if (text_in(names, "listKind").empty()) names["listKind"] = kind + "List";
  }
  if (value_in(spec, "conversion").is_null()) make_object(spec, "conversion")["strategy"] = "None";
  if (const json::value& service = value_in(client_of(definition["spec"]), "service");
      service.is_object() && value_in(service, "port").is_null()) {
    make_object(
        make_object(make_object(make_object(spec, "conversion"), "webhook"), "clientConfig"),
        "service")["port"] = 443;
  }
  for (const json::value& version : array_in(spec, "versions")) {
    if (!flag_in(version, "storage")) continue;
    json::value name(text_in(version, "name"));
    // This may move `spec`.
    json::array& stored = make_array(make_object(definition, "status"), "storedVersions");
    if (std::find(stored.begin(), stored.end(), name) == stored.end()) stored.push_back(name);
    return;
  }
}

void check_definition(const json::object& definition, const json::object* old,
                      validation::FieldErrors* errors, std::vector<std::string>* warnings) {
  static const json::array kNoVersions;
  const json::value& spec = value_in(definition, "spec");
  const json::array& versions = array_in(spec, "versions");
  const json::array& old_versions =
      old ? array_in(value_in(*old, "spec"), "versions") : kNoVersions;
  Report report;
  Path root, path = root.child("spec");
  check_identity(definition, path, &report);
  VersionCheck(versions, old_versions, path, &report).check();
  check_conversion(spec, path.child("conversion"), &report);
  if (old != nullptr) check_update(spec, *old, path, &report);
  check_stored_versions(definition, &report);
  check_approval(definition, old, &report);
  if (flag_in(spec, "preserveUnknownFields")) {
    report.invalid(path.child("preserveUnknownFields"), true,
                   "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in "
                   "spec.versions[*].schema instead");
  }
  for (const Cause& cause : report.causes()) errors->add(cause);
  check_definition_status(definition, errors);
  if (warnings == nullptr) return;
  std::set<std::string_view> formats = unknown_formats(versions);
  if (!formats.empty()) {
    for (std::string_view format : unknown_formats(old_versions)) formats.erase(format);
  }
  for (std::string_view format : formats)
    warnings->push_back(fmt::format("unrecognized format {}", shown(json::value(format))));
}

void check_definition_status(const json::object& definition, validation::FieldErrors* errors) {
  Report report;
  check_names(value_in(value_in(definition, "status"), "acceptedNames"),
              Path().child("status.acceptedNames"), &report);
  for (const Cause& cause : report.causes()) errors->add(cause);
}

}  // namespace kubus::structural
