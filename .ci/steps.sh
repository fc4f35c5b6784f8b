# What .ci/run and .ci/release share. A build sources this file in the repository's root, sets
# whole_seconds and budget_seconds, calls begin, runs its steps, and calls finish.
export CI=true NO_COLOR=1 AWS_EC2_METADATA_DISABLED=true
# Only this build's own package may be used. The others change what benchmarks measure or write.
unset HOLDFAST_PACKAGE PUBLISH SEEDS SIZES ONLY RELEASE
# Tests have fixed seeds, unless the build itself draws one.
unset HOLDFAST_SEED HOLDFAST_SEEDS
exec < /dev/null

# Files, because steps also run in subshells.
failures=.build/failed-steps
failed_parts=.build/failed-parts
reports=.build/expected-reports
durations=.build/step-durations

begin() {
  # A second lane ignores Ctrl+C, and would go on to its next step.
  trap 'kill $(jobs -p) 2> /dev/null' EXIT
  mkdir -p .build
  : > "$failures"
  : > "$failed_parts"
  : > "$reports"
  : > "$durations"
  printf 'node %s, npm %s, %s cores\n' "$(node --version)" "$(npm --version)" "$(nproc)"
}

# A slow machine must not fail a build, so a missed budget only says where the time went.
report_time() {
  printf '\nThe build took %s s.\n' "$SECONDS"
  [ "$SECONDS" -gt "$budget_seconds" ] || return 0
  local warning="OVER BUDGET: this build may take $budget_seconds s on two idle cores."
  printf '%s\n' "${GITHUB_ACTIONS:+::warning::}$warning The longest steps:"
  sort -rn "$durations" | head -5
}

# Ends the build. If it had tests, the last line is "N passed, N failed", read from their reports.
finish() {
  local code=0 paths
  report_time
  cat "$failures"
  [ ! -s "$failures" ] || code=1
  mapfile -t paths < "$reports"
  [ "${#paths[@]}" -eq 0 ] || node .ci/report-counts.mjs "${paths[@]}" || code=1
  exit "$code"
}

# expect_report <name>: the build fails unless a later step writes this report of vitest.
expect_report() {
  rm -f ".build/$1-report.json"{,.causes}
  echo ".build/$1-report.json" >> "$reports"
}

# limited <seconds> <title> <command...>: runs a command within its own limit and that of the whole.
limited() {
  local limit=$1 title=$2 started=$SECONDS code=0
  shift 2
  printf '\n== %s\n' "$title"
  local left=$((whole_seconds - SECONDS))
  if [ "$left" -le 0 ]; then
    printf -- '-- FAILED: %s: no time left\n' "$title"
    return 1
  fi
  timeout --kill-after=10s "$((limit < left ? limit : left))s" "$@" || code=$?
  local took="$((SECONDS - started)) s"
  printf '%8s  %s\n' "$took" "$title" >> "$durations"
  case $code in
    0) printf -- '-- ok: %s (%s)\n' "$title" "$took" ;;
    124 | 137) printf -- '-- FAILED: %s: stopped after %s\n' "$title" "$took" ;;
    *) printf -- '-- FAILED: %s: code %s (%s)\n' "$title" "$code" "$took" ;;
  esac
  return "$code"
}

# fail <title>: fails the build, and the part of a release that is running.
fail() {
  printf 'FAILED: %s\n' "$1" >> "$failures"
  printf '%s\n' "${current_part-}" >> "$failed_parts"
  return 1
}

# A step that fails is remembered, and does not hide the ones after it.
step() { limited "$@" || fail "$2"; }

# side_by_side <function> <function>: for steps that leave time to each other. The output of the
# second follows that of the first.
side_by_side() {
  "$2" > ".build/lane-$2.log" 2>&1 &
  local lane=$!
  "$1"
  wait "$lane" || [ $? -lt 128 ] || fail "$2 was killed"
  cat ".build/lane-$2.log"
}

# node_alone <name>: prints a PATH with Node and a few basic commands, as on a new machine.
node_alone() {
  local name folder=$PWD/.build/node-alone/$1
  rm -rf "$folder" && mkdir -p "$folder"
  for name in node npm npx sh bash env tar gzip cat sed sleep true false; do
    ln -s "$(type -P "$name")" "$folder/$name"
  done
  printf '%s' "$folder"
}

# `npm ci` also builds dist/. Later steps use that, and the package that `pack` makes of it.
install_packages() {
  export HOLDFAST_PACKAGE=$PWD/.build/holdfast.tgz
  rm -rf dist "$HOLDFAST_PACKAGE"
  step 240 'npm ci' npm ci --no-progress
}

pack() {
  step 120 'packing' node test/release/package/pack-dist.ts "$HOLDFAST_PACKAGE"
}

# The README's commands must pass whatever a user's shell has set.
as_user=(node .ci/with-user-settings.mjs)

fast_tests() {
  expect_report test
  step 1200 'npm test, with Node alone' env PATH="$(node_alone test)" "${as_user[@]}" npm test
}

demo() {
  step 120 'npm start, with Node alone' env PATH="$(node_alone start)" "${as_user[@]}" npm start
}

slow_tests() {
  expect_report slow
  # These tests start hundreds of processes, which compile the same SDK, CDK, and compiler.
  NODE_COMPILE_CACHE=$PWD/.build/compile-cache \
    step 3000 'npm run test:slow' npm run test:slow
}

# check <name> [seconds]: runs a file of .ci/checks.
check() {
  [ "$1" != compatibility ] || expect_report compatibility
  step "${2:-1200}" ".ci/checks/$1" ".ci/checks/$1"
}
