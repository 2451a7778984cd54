# shellcheck shell=sh
# Says in one word for each folder in its arguments whether that has files. It needs no program besides the shell.

content_of() {
  if ! [ -d "$1" ] || ! [ -r "$1" ] || ! [ -x "$1" ]; then
    echo unreadable
    return
  fi
  for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    case $GUARDIAN_IGNORED in *"/${entry##*/}/"*) continue ;; esac
    if [ -e "$entry" ] || [ -L "$entry" ]; then
      echo files
      return
    fi
  done
  echo empty
}

for folder; do
  content_of "$folder"
done > "$GUARDIAN_ANSWER"
