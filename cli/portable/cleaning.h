// Separates what people created from what belongs to one cluster, for export and import. Pure.
// Each `value` is the object as codec::to_value() returns it.
#pragma once

#include <algorithm>
#include <boost/json/value.hpp>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::cli::portable {

// The annotation of an imported object: its uid in the old cluster.
inline constexpr std::string_view kImported = "kubus.io/imported";

// Returns whether the kind only describes the state or the machines of a cluster.
bool describes_cluster(const schema::KindInfo& kind);
bool is_created_by_cluster(const Object& object, const boost::json::value& value);
bool needs_kubus(const Object& object, const boost::json::value& value);

// Returns the object with apiVersion and kind, and without what its cluster has added.
boost::json::value manifest_of(const Object& object, const boost::json::value& value);

// The order in which objects can be created. What can reject other objects comes last, because its
// server doesn't run yet.
enum class Stage : uint8_t {
  kDefinitions,
  kNamespaces,
  kCluster,
  kConfiguration,
  kWorkloads,
  kCustom,
  kAdmission
};
Stage stage_of(const schema::KindInfo& kind);

bool among(std::string_view word, std::initializer_list<std::string_view> words);
// Returns the array at the JSON pointer `path`, or an empty one.
boost::json::array& items_at(boost::json::value* in, std::string_view path);

template <class F>
void erase_items(boost::json::array& items, const F& matches) {
  items.erase(std::remove_if(items.begin(), items.end(), matches), items.end());
}

}  // namespace kubus::cli::portable
