// Uses the templates that many batches use, so that clang instantiates and compiles them once, with
// the precompiled header. Nothing calls these functions. Candidates are the weak symbols that `nm`
// finds in many object files.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "compose/cmake/common_headers.h"

#pragma clang optimize off  // only the functions that they call matter
namespace common_templates {

using String = std::string;
using View = std::string_view;
namespace json = boost::json;

template <class T>
void use_value(T& value, T& other) {
  T copied = std::as_const(other);
  T moved = std::move(other);
  value = copied;
  value = std::move(moved);
}

template <class T>
void use_vector(T& item) {
  std::vector<T> items;
  std::vector<T> more{item};
  use_value(items, more);
  items.push_back(item);
  items.push_back(std::move(item));
  items.reserve(1);
  items.clear();
  items.insert(items.end(), more.begin(), more.end());
  items.erase(items.begin());
  items.erase(items.begin(), items.end());
}

template <class Set>
void use_set(typename Set::value_type& item) {
  Set items;
  Set more{item};
  use_value(items, more);
  items.insert(item);
  items.insert(more.begin(), more.end());
  items.erase(item);
  (void)(items.contains(item) && items == more);
  items.insert(std::move(item));
}

template <class T>
void use_optional(T& item) {
  std::optional<T> optional;
  std::optional<T> other = item;
  std::optional<T> constant = std::as_const(item);
  std::optional<T> moved = T(item);
  use_value(optional, other);
  optional = item;
  optional = std::move(item);
  optional.reset();
}

template <class T>
void use_ordered(T& item) {
  use_vector(item);
  use_optional(item);
  use_set<std::set<T>>(item);
  std::vector<T> items;
  std::ranges::sort(items);
  (void)(std::ranges::find(items, item) == items.end() && items == items);
}

template <class Map>
void use_map(typename Map::key_type& key) {
  Map map;
  Map other;
  use_value(map, other);
  map.erase(key);
  map.erase(map.find(key));
  (void)map.at(key);
  (void)std::as_const(map).contains(key);
  if constexpr (std::is_default_constructible_v<typename Map::mapped_type>) {
    map[key];
    map[std::move(key)];
  }
}

template <class... Arguments>
void use_function(Arguments... arguments) {
  std::function<void(Arguments...)> function;
  std::function<void(Arguments...)> other;
  use_value(function, other);
  function(arguments...);
}

template <class T>
void use_result(T& item) {
  kubus::Result<T> result = item;
  kubus::Result<T> other = kubus::Error();
  use_value(result, other);
  use_optional(result);
  use_function(result);
}

template <class T>
void use_answer(T& item) {
  use_vector(item);
  use_optional(item);
  use_result(item);
}

inline void use_objects(kubus::Object& object, kubus::ObjectKey& key, kubus::kit::EventView& event,
                        kubus::kit::Answer& answer, kubus::kit::Page& page,
                        kubus::wire::RequestT& request) {
  std::vector<kubus::Object> objects;
  use_answer(object);
  use_answer(event);
  use_result(objects);
  use_result(answer);
  use_result(page);
  use_result(request);
  use_ordered(key);
  use_map<std::map<String, kubus::Object>>(key.name);
  use_map<std::map<kubus::ObjectKey, kubus::Object>>(key);
  std::unique_ptr<kubus::bus::Timer> timer;
  timer = std::move(timer);
  (void)std::make_shared<bool>(true);
}

inline void use_libraries(String& text) {
  boost::container::flat_map<String, String> labels;
  labels[text];
  boost::asio::io_context loop;
  boost::asio::steady_timer timer(loop);
  timer.cancel();
  loop.run();
}

inline void use_texts(String& text, View view, json::value& value) {
  int small = 0;
  int64_t number = 0;
  uint64_t size = 0;
  uint8_t byte = 0;
  bool flag = false;
  std::vector<String> texts;
  use_ordered(text);
  use_ordered(view);
  std::pair<String, String> pair;
  use_ordered(pair);
  use_ordered(number);
  use_ordered(size);
  use_optional(small);
  use_vector(byte);
  use_set<std::set<String, std::less<>>>(text);
  use_map<std::map<String, String>>(text);
  use_map<std::map<String, String, std::less<>>>(text);
  use_map<std::map<String, int64_t>>(text);
  use_map<std::map<String, uint64_t>>(text);
  use_map<std::map<String, int>>(text);
  use_map<std::map<String, bool>>(text);
  use_map<std::map<String, json::value>>(text);
  use_map<std::map<String, std::vector<String>>>(text);
  use_map<std::map<String, std::set<String>>>(text);
  use_result(text);
  use_answer(texts);
  use_result(flag);
  use_result(number);
  use_answer(value);
  use_answer(value.as_object());
  use_function();
  use_function(kubus::Status());
  (void)fmt::format("{}", text);
  (void)fmt::format("{}", std::as_const(text));
  (void)fmt::format("{}", String());
  (void)fmt::format("{}", view);
  (void)fmt::format("{}{}{}{}{}{}", text, view, small, number, size, fmt::join(texts, ","));
}

}  // namespace common_templates
#pragma clang optimize on
