"""Names that a shell, a terminal, a spreadsheet, YAML, Ansible or a header might change."""
import random

SINGLE = [
    "plain", "007", "1-2", "12E3", "1,5", "yes", "No", "null", "~", "true", "2027-01-06",
    "1:30", "0x1F", ".inf", "=1+1", "+1", "-1", "@home", "-", "--help", "'quoted'", "it's",
    "\"double\"", "a,b", "a;b", "a\tb", "two\nlines", "cr\r\nlf", " padded ", "cats & dogs (2)",
    "$HOME", "${PATH}", "$(id)", "`id`", "*", "a\\b", "trailing\\", "#hash", "a #b",
    "key: value", "[list]", "{map}", "&anchor", "!tag", "%41", "<<", "{{ 6 * 7 }}", "{% raw %}",
    "{# note #}", "=?UTF-8?Q?x?=", "<b>bold</b>", "\u001b[31mred", "\u009b31m", "\u007f",
    "\u0085", "\u00a0", "\u2028", "\ufeffmark", "猫", "größe", "😀",]
CHANCE = random.Random(1)
NAMES = SINGLE + sorted({"".join(CHANCE.sample(SINGLE, 3)) for _ in range(40)})
